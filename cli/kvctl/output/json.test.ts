import { afterEach, expect, test, vi } from 'vitest';
import { StatusResponse, type StatusResponseInit } from '../../../proto/gen/rpc.js';
import { JsonPrinter } from './json.js';

afterEach(() => vi.restoreAllMocks());

function printed(fields: StatusResponseInit): string {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const status = StatusResponse.decode(StatusResponse.encode(fields));
  new JsonPrinter(false).endpointStatus([{ endpoint: 'a:1', status }]);
  return String(write.mock.calls[0]?.[0]);
}

test('endpoint status has the fields of etcd 3.6 and the details of Hexkeep', () => {
  const fields = {
    version: '3.5.0',
    storageVersion: '3.5.0',
    dbSizeQuota: -1,
    downgradeInfo: {},
    details: { release: '0.2.0', clusterVersion: 6, newestClusterVersion: 7 },
  };
  expect(JSON.parse(printed(fields))).toEqual([{ Endpoint: 'a:1', Status: fields }]);
});

test('endpoint status omits the fields that the server does not send', () => {
  expect(printed({ version: '3.4.23' })).toBe('[{"Endpoint":"a:1","Status":{"version":"3.4.23"}}]\n');
});
