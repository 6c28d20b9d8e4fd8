import { expect, test, vi } from 'vitest';
import { discoverEndpoints, type ResolveSrv } from './discovery.js';

const RECORDS: Readonly<Record<string, string>> = {
  '_etcd-client-ssl._tcp.example.test': 'secure',
  '_etcd-client._tcp.example.test': 'plain',
  '_etcd-client-blue._tcp.example.test': 'blue',
};
const resolve: ResolveSrv = async (record) => {
  const name = RECORDS[record];
  if (name === undefined) throw Object.assign(new Error('no record'), { code: 'ENOTFOUND' });
  return [{ name, port: 2379 }];
};

test.each([
  ['', true, ['https://secure:2379', 'http://plain:2379'], 0],
  ['', false, ['https://secure:2379'], 1],
  ['blue', true, ['http://blue:2379'], 0],
])('--discovery-srv-name=%j --insecure-discovery=%s', async (discoverySrvName, insecureDiscovery, urls, warnings) => {
  const warn = vi.fn();
  const options = { discoverySrv: 'example.test', discoverySrvName, insecureDiscovery };
  expect(await discoverEndpoints(options, warn, resolve)).toEqual(urls);
  expect(warn).toHaveBeenCalledTimes(warnings);
});

test('a domain without SRV records gives an error that names the records', async () => {
  const options = { discoverySrv: 'other.test', discoverySrvName: '', insecureDiscovery: true };
  await expect(discoverEndpoints(options, vi.fn(), resolve)).rejects.toThrow('_etcd-client._tcp.other.test: ENOTFOUND');
});
