import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { JoinSettings } from '../../src/membership/automatic/settings.js';
import { type Dns, unpinned } from '../../src/net/peer/seeds.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { toNodeConfig } from './config.js';
import { joinSettingsOf, withInitialCluster } from './join-settings.js';

const folder = temporaryFolder('join-settings');
afterAll(() => removeFolder(folder));

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const HOSTS: Readonly<Record<string, string[]>> = {
  'all.test': ['10.0.0.1', 'fd00::1', '10.0.0.2'],
  'a.test': ['10.0.0.1'],
  'b.test': ['10.0.0.2'],
};
const missing = (code: string): Promise<never> => Promise.reject(Object.assign(new Error(code), { code }));
const dns: Dns = {
  addressesOf: async (host) => HOSTS[host] ?? missing('ENOTFOUND'),
  srv: async (name) => {
    if (name === '_etcd-server-ssl._tcp.flaky.test') return missing('ESERVFAIL');
    if (!/^_etcd-server(-blue\._tcp\.named|\._tcp\.(plain|flaky))\.test$/.test(name)) return missing('ENODATA');
    return ['b.test.', 'a.test'].map((target) => ({ name: target, port: 2380 }));
  },
};

type Flags = Readonly<Record<string, string>>;
const TOKEN = { 'join-token-file': file('token', '0123456789abcdef\r\n\nfedcba9876543210\n') };
const JOIN = { join: 'http://all.test:2380', ...TOKEN };
const warnings: string[] = [];

async function settingsOf(flags: Flags, hasData = false) {
  const given = new Map(
    Object.entries({ name: 'kvd-0', 'initial-advertise-peer-urls': 'http://10.0.0.1:2380', ...flags }),
  );
  const settings = await withInitialCluster(given, () => hasData, dns);
  const config = toNodeConfig(settings, () => hasData);
  const logger = { warn: (_: object, message: string) => void warnings.push(message) };
  return { config, joining: joinSettingsOf(settings, config, logger, dns) };
}
const joiningOf = async (flags: Flags): Promise<JoinSettings> => (await settingsOf(flags)).joining as JoinSettings;

describe('automatic membership', () => {
  it.each<[Flags, string]>([
    [{ join: 'http://all.test:2380' }, 'needs --join-token-file'],
    [
      { join: 'https://all.test:2380', 'listen-peer-urls': 'https://0.0.0.0:2380', 'peer-auto-tls': 'true' },
      'needs --join-token-file',
    ],
    [TOKEN, '--join-token-file needs --join'],
    [{ ...JOIN, join: 'all.test' }, '--join: not a URL'],
    [{ ...JOIN, join: ',' }, '--join needs at least one URL'],
    [{ ...JOIN, 'initial-cluster': 'kvd-0=http://10.0.0.1:2380' }, 'conflicts with --initial-cluster'],
    [{ ...JOIN, 'join-token-file': file('short', 'secret') }, 'at least 16 characters'],
    [{ ...JOIN, 'join-token-file': join(folder, 'absent') }, 'no such file'],
    [{ ...JOIN, 'bootstrap-expect': '-1' }, 'not a number from 0'],
    [{ ...JOIN, 'cluster-size-file': file('zero', '0') }, 'one number from 1'],
    [{ ...JOIN, 'cluster-size-file': file('three', '3'), name: 'kvd' }, 'ends in an ordinal'],
  ])('refuses invalid settings (%#)', async (flags, message) => {
    await expect(settingsOf(flags)).rejects.toThrow(message);
  });

  it('resolves a name to all its addresses of one family, and reports a name without any', async () => {
    const joining = await joiningOf({
      ...JOIN,
      join: 'https://all.test:2380,http://10.0.0.9:2380,http://no.test:2380',
    });
    const { addresses, problem } = await joining.seeds();
    expect(addresses.map(unpinned)).toEqual([
      { address: 'https://all.test:2380', ip: '10.0.0.1' },
      { address: 'https://all.test:2380', ip: '10.0.0.2' },
      { address: '10.0.0.9:2380' },
    ]);
    expect(problem).toBe('no.test has no address in DNS');
    expect(joining.tokens()).toEqual(['0123456789abcdef', 'fedcba9876543210']);
  });

  it('does not replace --bootstrap-expect=0 with the size in the file', async () => {
    const flags = { 'bootstrap-expect': '0', 'cluster-size-file': file('size', '3'), 'replication-factor': '3' };
    expect((await joiningOf({ ...JOIN, ...flags })).bootstrapExpect).toBe(0);
  });

  it('follows the size file, and keeps the last size while it is invalid', async () => {
    const { size } = await joiningOf({ ...JOIN, 'cluster-size-file': file('size', '3\n'), 'replication-factor': '3' });
    const sizes = ['5', '', '5x', '1'].map((text) => file('size', text) && size?.());
    expect(sizes).toEqual([5, 5, 5, 1]);
    expect(warnings).toHaveLength(1);
  });
});

describe('--discovery-srv', () => {
  it.each<Flags>([{ 'discovery-srv': 'plain.test' }, { 'discovery-srv': 'named.test', 'discovery-srv-name': 'blue' }])(
    'alone gives the initial cluster: %j',
    async (flags) => {
      const { config, joining } = await settingsOf(flags);
      expect([joining, config.initialClusterState]).toEqual([undefined, 'new']);
      expect(config.initialCluster).toEqual([
        { name: 'kvd-0', peerUrls: ['http://a.test:2380'] },
        { name: 'kvd-0-peer1', peerUrls: ['http://b.test:2380'] },
      ]);
    },
  );

  it.each<[Flags, string]>([
    [{ 'discovery-srv': 'named.test' }, 'has an SRV record'],
    [{ 'discovery-srv': 'flaky.test' }, 'ESERVFAIL'],
    [{ 'discovery-srv': 'plain.test', 'initial-advertise-peer-urls': 'http://10.0.0.3:2380' }, 'is this member'],
  ])('refuses %j, but only at the first start', async (flags, message) => {
    await expect(settingsOf(flags)).rejects.toThrow(message);
    await expect(settingsOf(flags, true)).resolves.toBeDefined();
  });

  it('gives the seeds of automatic membership, but not the number of founders', async () => {
    const joining = await joiningOf({ 'discovery-srv': 'plain.test', ...TOKEN });
    expect((await joining.seeds()).addresses.map((address) => unpinned(address).ip)).toEqual(['10.0.0.1', '10.0.0.2']);
    expect(joining.bootstrapExpect).toBeUndefined();
    expect((await (await joiningOf({ 'discovery-srv': 'flaky.test', ...TOKEN })).seeds()).problem).toContain(
      'ESERVFAIL',
    );
  });
});
