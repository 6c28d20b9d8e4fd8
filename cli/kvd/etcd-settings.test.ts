// kvd reads etcd's settings as etcd does, and warns where the result may be unexpected. The settings that stop a start
// are in protections/check.test.ts.

import { describe, expect, it } from 'vitest';
import { securityWarnings, toLogSettings, toNodeConfig } from './config.js';
import { parseConfigFile } from './config-file.js';
import { parseArguments, type Settings, type Warn } from './settings.js';

function load(parse: (warn: Warn) => Settings) {
  const warnings: string[] = [];
  const warn: Warn = (message) => warnings.push(message);
  const settings = parse(warn);
  const config = toNodeConfig(settings, () => false, warn);
  return { settings, config, log: toLogSettings(settings, warn), warnings };
}
const flags = (line: string) => load((warn) => parseArguments(line.split(' '), warn).settings);
const file = (text: string) => load((warn) => parseConfigFile('k.yml', text, warn));
const only = (warning: string | undefined) => (warning === undefined ? [] : [expect.stringContaining(warning)]);

type Case = [input: string, expected: object, warning?: string];

describe('a command line', () => {
  it.each<Case>([
    ['--enable-v2', {}, '--enable-v2 is ignored: the v2 API'],
    ['--enable-v2=false --proxy=off', {}],
    ['--experimental-enable-lease-checkpoint=false', { leaseCheckpoints: false }],
    ['--feature-gates=LeaseCheckpoint=false', { leaseCheckpoints: false }],
    ['--proxy-read-timeout=5', {}, '--proxy-read-timeout is ignored'],
    ['--discovery-fallback=exit', {}, '--discovery-fallback is ignored'],
    ['--experimental-enable-distributed-tracing', {}],
    ['--peer-heartbeat-interval=5', { heartbeatMs: 100 }, 'is obsolete'],
    ['--data-dir=', { dataDir: 'default.etcd' }],
    ['--snapshot-count=0 --auth-token-ttl=0', { snapshotCount: 10_000, authToken: { ttlSeconds: 300 } }],
    ['--snapshot-count=0x10 --max-txn-ops=+1_000', { snapshotCount: 16, maxTxnOps: 1_000 }],
    ['--snapshot-count=0100', { snapshotCount: 100 }, 'etcd reads it as octal'],
    ['--quota-backend-bytes=9223372036854775807', { quotaBytes: 999_999_999_999_999 }],
    ['--auto-compaction-mode= --auto-compaction-retention=', { autoCompaction: { mode: 'off' } }],
    [
      '--auto-compaction-mode=revision --auto-compaction-retention=5m',
      { autoCompaction: { mode: 'off' } },
      'never compacted',
    ],
    ['--watch-progress-notify-interval=0s', { watchProgressIntervalMs: 600_000 }],
    ['--watch-progress-notify-interval=1ms', { watchProgressIntervalMs: 100 }, 'raised to the shortest'],
    ['--name=a --initial-cluster=default=http://localhost:2380', { initialCluster: [{ name: 'a' }] }],
    ['--listen-peer-urls=HTTP://127.0.0.1:1,http://127.0.0.1:1', { listenPeerUrls: ['http://127.0.0.1:1'] }],
    [
      '--listen-metrics-urls=unix://m:0,unix:///run/m,unix:/run/n',
      { listenMetricsUrls: ['unix://m:0', 'unix:///run/m', 'unix:///run/n'] },
    ],
    ['--cors=https://A.example/,http://b:1', { corsOrigins: ['https://a.example', 'http://b:1'] }],
    ['--cors=* --host-whitelist=*', { corsOrigins: ['*'], hostWhitelist: undefined }],
    ['--name=a', { corsOrigins: ['loopback'], hostWhitelist: undefined }],
    ['--cors=', { corsOrigins: ['loopback'] }],
    ['--cors=http://b:1,* --host-whitelist=', { corsOrigins: ['*'], hostWhitelist: undefined }],
    ['--cors=a.example', { corsOrigins: ['a.example'] }, 'matches nothing'],
    ['--host-whitelist=A,[::1],::2', { hostWhitelist: ['a', '::1', '::2'] }],
    ['--host-whitelist=a:2379', {}, 'without scheme and port'],
    ['--host-whitelist=*.example', {}, 'patterns are not supported'],
  ])('starts with %s', (line, expected, warning = undefined) => {
    expect(flags(line)).toMatchObject({ config: expected, warnings: only(warning) });
  });

  it.each<Case>([
    [
      '--log-outputs=stderr,a.log,default,file:///b.log',
      { outputs: ['stderr', { file: 'a.log' }, { file: '/b.log' }] },
    ],
    ['--log-outputs=systemd/journal,/dev/stdout', { outputs: ['stderr', 'stdout'] }],
    ['--log-outputs= --log-format= --log-level=WARNING', { outputs: ['stderr'], format: 'json', level: 'warn' }],
    ['--log-outputs=a --log-rotation-config-json=broken', { rotation: undefined }],
    ['--log-outputs=a --enable-log-rotation', { rotation: { bytesMax: 100 * 2 ** 20, backupsMax: 0, ageMsMax: 0 } }],
    [
      '--log-outputs=a --enable-log-rotation --log-rotation-config-json={"MaxSize":1,"maxage":2,"maxbackups":3,"compress":true,"x":1}',
      { rotation: { bytesMax: 2 ** 20, ageMsMax: 172_800_000, backupsMax: 3, compress: true, localTime: false } },
      'the key "x" is ignored',
    ],
    ['--enable-log-rotation', {}, 'names no file'],
  ])('starts with %s', (line, expected, warning = undefined) => {
    expect(flags(line)).toMatchObject({ log: expected, warnings: only(warning) });
  });

  it.each([
    ['{maxsize:1}', 'not a JSON object'],
    ['{"maxsize":"1"}', 'maxsize must be a whole number'],
    ['{"compress":1}', 'compress must be true or false'],
  ])('refuses the rotation %s', (json, message) => {
    expect(() => flags(`--enable-log-rotation --log-rotation-config-json=${json}`)).toThrow(message);
  });

  it('warns that a Unix socket without TLS checks no certificates', () => {
    const { settings, config } = flags('--listen-peer-urls=unix://p --peer-client-cert-auth');
    expect(securityWarnings(settings, config)).toEqual(only('--peer-client-cert-auth is ignored for unix://p'));
  });
});

describe('a configuration file', () => {
  it.each<Case>([
    [
      'pre-vote: no\nstrict-reconfig-check: Off\nunsafe-no-fsync: y',
      { preVote: false, strictReconfigCheck: false, unsafeNoFsync: true },
    ],
    ['name: no\nproxy: off', { name: 'no' }],
    ['# nothing', { name: 'default' }, 'has no settings'],
    ['Name: a', { name: 'a' }],
    ['name: a\nname: b', { name: 'b' }, 'the key "name" is repeated'],
    ['nmae: a', { name: 'default' }, 'unknown key "nmae" is ignored; did you mean "name"?'],
    ['config-file: a', {}, 'unknown key "config-file"'],
    [
      'peer-transport-security:\n  peer-client-cert-auth: false',
      {},
      'unknown key "peer-transport-security.peer-client',
    ],
    ['peer-transport-security:', {}],
    ['common: &c {name: a, zone: 1.10}\n<<: *c', { name: 'a', zone: '1.10' }, 'unknown key "common"'],
    ['---\nname: a\n---\n', { name: 'a' }],
    ['name: a\n---\nname: b', { name: 'a' }, 'after the first YAML document'],
    ['{"name": "a", "enable-v2": true}', { name: 'a' }, 'enable-v2 is ignored'],
    ['snapshot-count: 5_000\nquota-backend-bytes: 8e9', { snapshotCount: 5_000, quotaBytes: 8e9 }],
    ['snapshot-count: 0100', { snapshotCount: 100 }, 'etcd reads it as octal'],
    ['experimental-snapshot-catch-up-entries: 7', { catchUpEntries: 7 }],
    ['listen-client-urls: http://127.0.0.1:1', { advertiseClientUrls: ['http://localhost:2379'] }, 'is not set'],
    ['zone: 1.10', { zone: '1.10' }],
    ['zone: 007', { zone: '007' }],
    ['zone: ~', { zone: '' }],
    // The data directory that etcd creates for this name.
    ['name: 1.10', { dataDir: '1.1.etcd' }, '1.10 is read as "1.1"'],
    ['name: "1.10"', { name: '1.10' }],
    ['replace-after: 300', {}, '300 is read as nanoseconds'],
    ['watch-progress-notify-interval: 5000000000', { watchProgressIntervalMs: 5_000 }],
  ])('starts with %j', (text, expected, warning = undefined) => {
    expect(file(text)).toMatchObject({ config: expected, warnings: only(warning) });
  });

  it('restricts the common names of clients', () => {
    const { config } = file('client-transport-security: {cert-file: c, key-file: k, allowed-cn: [a, b]}');
    expect(config.clientTls?.allowedCommonNames).toEqual(['a', 'b']);
  });
});
