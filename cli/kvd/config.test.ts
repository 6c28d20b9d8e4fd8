import { describe, expect, it } from 'vitest';
import { nearest } from '../../src/client/base/nearest.js';
import { ConfigError, CorruptionError, RemovedError } from '../../src/errors.js';
import { toAuditSettings, toLogSettings, toNodeConfig } from './config.js';
import { durationFlagMs } from './duration.js';
import { fatalLine } from './fatal.js';
import { parseArguments } from './settings.js';

const config = (...args: string[]) => toNodeConfig(parseArguments(args).settings);

describe('the advertised peer URLs', () => {
  const cluster = ['--name=a', '--initial-cluster=a=http://10.0.0.1:2390,ab=http://10.0.0.2:2390'];

  it('default to the entry in --initial-cluster if the member listens on 0.0.0.0', () => {
    expect(config(...cluster, '--listen-peer-urls=http://0.0.0.0:2390').advertisePeerUrls).toEqual([
      'http://10.0.0.1:2390',
    ]);
    expect(() => config(...cluster, '--listen-peer-urls=http://10.0.0.1:2390')).toThrow('but missing from');
  });

  it.each([
    ['--initial-advertise-peer-urls=http://10.0.0.256:2380'],
    ['--initial-cluster=default=http://localhost:2380,b=http://fd00::1:2380'],
  ])('must have valid hosts: %s', (flag) => {
    expect(() => config(flag)).toThrow(`${flag.split('=')[0]}: invalid host in URL`);
  });
});

describe('toNodeConfig', () => {
  it("has etcd's defaults, except for web pages", () => {
    expect(config()).toEqual({
      name: 'default',
      dataDir: 'default.etcd',
      corsOrigins: ['loopback'],
      authToken: { ttlSeconds: 300 },
      auditFilter: '',
      exposeTenantNames: false,
      authProtectStatus: false,
      clusterToken: 'etcd-cluster',
      initialCluster: [{ name: 'default', peerUrls: ['http://localhost:2380'] }],
      initialClusterState: 'new',
      listenPeerUrls: ['http://localhost:2380'],
      advertisePeerUrls: ['http://localhost:2380'],
      listenClientUrls: ['http://localhost:2379'],
      advertiseClientUrls: ['http://localhost:2379'],
      listenClientHttpUrls: [],
      listenMetricsUrls: [],
      jsonGateway: true,
      callsPerConnectionMax: undefined,
      grpcKeepalive: { intervalMs: 7_200_000, timeoutMs: 20_000 },
      reportedVersion: '3.6.14',
      heartbeatMs: 100,
      electionMs: 1000,
      preVote: true,
      snapshotCount: 10_000,
      catchUpEntries: 5_000,
      quotaBytes: 0,
      partitions: 0,
      autoSplit: true,
      zone: '',
      region: '',
      replaceAfterMs: 300_000,
      upgradeFinishAfterMs: 86_400_000,
      strictReconfigCheck: true,
      sequencerLease: true,
      gatherLeaders: true,
      learnersMax: 1,
      maxTxnOps: 128,
      maxRequestBytes: 1_572_864,
      autoCompaction: { mode: 'off' },
      watchProgressIntervalMs: 600_000,
      forceNewCluster: false,
      unsafeNoFsync: false,
    });
  });

  it('accepts a typical command line for a three-member cluster', () => {
    const made = config(
      ...[
        '--name',
        'n2',
        '--listen-client-urls',
        'http://0.0.0.0:2479',
        '--advertise-client-urls',
        'http://host-b:2479',
      ],
      ...['--listen-peer-urls', 'http://10.0.0.2:2480', '--initial-advertise-peer-urls', 'http://10.0.0.2:2480'],
      '--initial-cluster=n1=http://10.0.0.1:2480,n2=http://10.0.0.2:2480,n3=http://[fe80::1]:2480/',
    );
    expect(made.dataDir).toBe('n2.etcd');
    expect(made.advertiseClientUrls).toEqual(['http://host-b:2479']);
    expect(made.initialCluster).toEqual([
      { name: 'n1', peerUrls: ['http://10.0.0.1:2480'] },
      { name: 'n2', peerUrls: ['http://10.0.0.2:2480'] },
      { name: 'n3', peerUrls: ['http://[fe80::1]:2480'] },
    ]);
  });

  it('defaults to a cluster of this member alone when --initial-cluster is not given', () => {
    const made = config('--name=x', '--initial-advertise-peer-urls=http://1.2.3.4:5,http://1.2.3.5:5');
    expect(made.initialCluster).toEqual([{ name: 'x', peerUrls: ['http://1.2.3.4:5', 'http://1.2.3.5:5'] }]);
  });

  it('validates --initial-cluster only if the member has no data yet', () => {
    const { settings } = parseArguments(['--name=n1', '--initial-cluster=other=http://1.1.1.1:1']);
    expect(() => toNodeConfig(settings)).toThrow("couldn't find local name");
    const own = [{ name: 'n1', peerUrls: ['http://localhost:2380'] }];
    expect(toNodeConfig(settings, (dataDir) => dataDir === 'n1.etcd').initialCluster).toEqual(own);
  });

  it.each([
    ['--grpc-keepalive-interval=30s', { grpcKeepalive: { intervalMs: 30_000, timeoutMs: 20_000 } }],
    ['--grpc-keepalive-interval=0', { grpcKeepalive: undefined }],
    ['--grpc-keepalive-timeout=0', { grpcKeepalive: undefined }],
    ['--grpc-keepalive-timeout=-1s', { grpcKeepalive: undefined }],
    ['--grpc-keepalive-timeout=soon', { grpcKeepalive: undefined }],
    ['--max-concurrent-streams=7', { callsPerConnectionMax: 7 }],
    ['--max-concurrent-streams=0', { callsPerConnectionMax: undefined }],
    ['--max-concurrent-streams=4294967295', { callsPerConnectionMax: undefined }],
    ['--memory-budget-bytes=0', { memoryBudgetBytes: undefined }],
    ['--quota-backend-bytes=-1', { quotaBytes: -1 }],
    ['--enable-grpc-gateway=false', { jsonGateway: false }],
    ['--listen-client-http-urls=http://127.0.0.1:8080', { listenClientHttpUrls: ['http://127.0.0.1:8080'] }],
    ['--experimental-snapshot-catchup-entries=9', { catchUpEntries: 9 }],
    ['--reported-version=3.6.7', { reportedVersion: '3.6.7' }],
    ['--partitions=auto', { partitions: 0, grows: true }],
    ['--force-new-cluster-bump-revision=0', { forceBumpRevision: 0 }],
    ['--partitions=3', { partitions: 3 }],
    ['--upgrade-finish-after=1h30m', { upgradeFinishAfterMs: 5_400_000 }],
    ['--upgrade-finish-after=0s', { upgradeFinishAfterMs: 0 }],
    ['--upgrade-finish-after=never', { upgradeFinishAfterMs: Number.POSITIVE_INFINITY }],
  ])('applies %s', (flag, expected) => expect(config(flag)).toMatchObject(expected));

  it.each([
    ['cells/ +1', ['cells/ +1']],
    ['fleet/ +2, cells/ +1', ['cells/ +1', 'fleet/ +2']],
    ['a,b/ +1,c/ +1', ['a,b/ +1', 'c/ +1']],
    ['', []],
  ])('parses the routing rules "%s"', (text, expected) => {
    expect(config(`--routing-rules=${text}`).routingRules).toEqual(expected);
    expect(config().routingRules).toBeUndefined();
  });

  it.each([
    ['cells +1', 'write PREFIX/ +N'],
    ['cells/ +0', 'the minimum is +1'],
    ['cells/ +1,cells/ +2', 'duplicate prefix cells/'],
  ])('refuses the routing rules "%s"', (text, why) => {
    expect(() => config(`--routing-rules=${text}`)).toThrow(why);
  });

  it.each([
    ['periodic', '0', { mode: 'off' }],
    ['periodic', '2', { mode: 'periodic', retentionMs: 7_200_000 }],
    ['periodic', '5m', { mode: 'periodic', retentionMs: 300_000 }],
    ['periodic', '0s', { mode: 'off' }],
    ['periodic', '0ms', { mode: 'off' }],
    ['revision', '0', { mode: 'off' }],
    ['revision', '1000', { mode: 'revision', retention: 1000 }],
  ])('auto-compaction %s %s', (mode, retention, expected) => {
    const made = config(`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${retention}`);
    expect(made.autoCompaction).toEqual(expected);
  });

  it('compacts by size only if asked to, as etcd keeps all history', () => {
    const made = [config(), config('--auto-compaction-retention=1h'), config('--compact-before-quota')];
    expect(made.map(({ compactsBeforeQuota }) => compactsBeforeQuota)).toEqual([undefined, undefined, true]);
  });

  it.each([
    [['--name='], '--name must not be empty'],
    [
      ['--listen-client-urls=http://127.0.0.1:1'],
      '--advertise-client-urls is required when --listen-client-urls is set',
    ],
    [
      ['--listen-peer-urls=http://example.com:1'],
      '--listen-peer-urls: expected IP in URL for binding (http://example.com:1)',
    ],
    [['--listen-peer-urls=127.0.0.1:1'], '--listen-peer-urls: not a URL, write http://HOST:PORT: 127.0.0.1:1'],
    [
      ['--listen-peer-urls=https://127.0.0.1:1'],
      'cannot listen on https://127.0.0.1:1: there is no certificate: give --peer-cert-file and --peer-key-file',
    ],
    [['--listen-peer-urls=ftp://127.0.0.1:1'], 'URL scheme must be http'],
    [['--listen-peer-urls=http://127.0.0.1'], 'URL address does not have the form "host:port"'],
    [['--listen-peer-urls=http://127.0.0.1:99999'], 'URL address does not have the form "host:port"'],
    [['--listen-peer-urls=http://127.0.0.1:1/p'], 'URL must not contain a path'],
    [['--listen-peer-urls=http://:1'], 'URL has no host'],
    [['--listen-peer-urls=unix://'], 'URL does not name a socket file'],
    [['--listen-peer-urls=unixs://x:1'], 'cannot listen on unixs://x:1: there is no certificate'],
    [['--listen-peer-urls='], '--listen-peer-urls needs at least one URL'],
    [['--listen-metrics-urls=http://m:1'], '--listen-metrics-urls: expected IP'],
    [['--reported-version=3.3.1'], '--reported-version: "3.3.1" is not an etcd version of 3.4 or later'],
    [['--reported-version=v3.5'], '--reported-version: "v3.5" is not an etcd version'],
    [
      ['--heartbeat-interval=300'],
      '--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[300ms]',
    ],
    [['--election-timeout=60000'], '--election-timeout[60000ms] is too long, and should be set less than 50000ms'],
    [['--heartbeat-interval=0'], '--heartbeat-interval: 0 is too small'],
    [['--max-txn-ops=0'], '--max-txn-ops: 0 is too small'],
    [['--initial-cluster-state=old'], '--initial-cluster-state: unexpected state "old"'],
    [['--initial-cluster=a'], '--initial-cluster: "a" is not of the form name=URL'],
    [['--initial-cluster=a='], '--initial-cluster: "a=" has no URL'],
    [['--initial-cluster=other=http://1.1.1.1:1'], 'couldn\'t find local name "default" in the initial cluster'],
    [
      ['--initial-cluster=default=http://1.1.1.1:1,b=http://1.1.1.1:1'],
      '--initial-cluster has the URL http://1.1.1.1:1 twice',
    ],
    [
      ['--initial-cluster=default=http://1.1.1.1:1'],
      '--initial-cluster has default=http://1.1.1.1:1 but missing from --initial-advertise-peer-urls=http://localhost:2380',
    ],
    [
      [
        '--initial-cluster=default=http://localhost:2380',
        '--initial-advertise-peer-urls=http://localhost:2380,http://1.1.1.1:1',
      ],
      '--initial-advertise-peer-urls has http://1.1.1.1:1 but missing from --initial-cluster=default=http://localhost:2380',
    ],
    [['--auto-compaction-mode=weekly'], '--auto-compaction-mode: unknown mode "weekly"'],
    [['--auto-compaction-retention=soon'], '--auto-compaction-retention: "soon" is not a duration'],
    [['--upgrade-finish-after=24'], '--upgrade-finish-after: "24" is not a duration'],
    [['--upgrade-finish-after=-1h'], '--upgrade-finish-after: "-1h" is not a duration'],
    [['--audit-log=a', '--audit-log-filter=verb=put'], "there is no verb 'put'"],
  ])('refuses %j', (args, message) => {
    expect(() => config(...args)).toThrow(message);
    expect(() => config(...args)).toThrow(ConfigError);
  });
});

describe('toLogSettings', () => {
  const log = (...args: string[]) => toLogSettings(parseArguments(args).settings);
  it('reads level and output', () => {
    expect(log()).toEqual({ level: 'info', outputs: ['stderr'], format: 'json' });
    expect(log('--debug', '--log-output=stdout')).toEqual({ level: 'debug', outputs: ['stdout'], format: 'json' });
    expect(log('--log-format=console', '--log-outputs=/var/log/x')).toMatchObject({
      outputs: [{ file: '/var/log/x' }],
      format: 'console',
    });
    expect(() => log('--log-level=loud')).toThrow('--log-level: unknown level "loud"');
    expect(() => log('--log-format=xml')).toThrow('--log-format: unknown format "xml"');
  });
});

describe('toAuditSettings', () => {
  const audit = (...args: string[]) => toAuditSettings(parseArguments(args).settings);
  it('reads the path and the rotation limits', () => {
    expect(audit()).toBeUndefined();
    expect(audit('--audit-log=a')).toEqual({ path: 'a', bytesMax: 100 * 2 ** 20, formerMax: 10 });
    expect(() => audit('--audit-log=a', '--audit-log-max-size=0')).toThrow('it must be at least 1');
  });
});

describe('durationFlagMs', () => {
  it.each([
    ['0', 0],
    ['10m', 600_000],
    ['1h30m', 5_400_000],
    ['1.5s', 1_500],
    ['500ms', 500],
    ['2us', 0.002],
    ['2\u00b5s', 0.002],
  ])('parses %s', (text, ms) => expect(durationFlagMs('f', text)).toBeCloseTo(ms));
  it.each(['', '5', 'm', '5x', '1h 2m', '-1s', '+1s', '5\u03bcs'])('refuses %j', (text) => {
    expect(() => durationFlagMs('f', text)).toThrow(`--f: "${text}" is not a duration`);
  });
});

describe('nearest', () => {
  it.each([
    ['nmae', 'name'],
    ['data', 'data-dir'],
    ['colour', undefined],
    ['datadir', 'data-dir'],
    ['election-timout', 'election-timeout'],
  ])('finds the closest name to %s, if any', (name, expected) =>
    expect(nearest(name, ['name', 'data-dir', 'election-timeout'])).toBe(expected),
  );
});

describe('fatalLine', () => {
  const system = (code: string) => Object.assign(new Error('write failed'), { code });
  it.each([
    [new ConfigError('wrong'), 'kvd: wrong\n'],
    [new CorruptionError('f', 7, 'damaged', 'Restore it.'), 'kvd: f at offset 7: damaged. Restore it.\n'],
    [
      new RemovedError('abc', '/data'),
      'kvd: the member has been permanently removed from the cluster: member abc cannot rejoin',
    ],
    [new Error('apply failed', { cause: system('ENOSPC') }), 'kvd: apply failed: no space is left on the disk'],
    [new Error('IO error: log/000005.log: No space left on device'), 'no space is left on the disk of --data-dir'],
    [system('EACCES'), 'kvd: write failed: permission denied; run as the owner'],
    [
      new Error('a\n  b'),
      'kvd: stopped by an internal error: a b; start it again with --log-level=debug for the stack trace\n',
    ],
    ['text', 'kvd: stopped by an internal error: text;'],
  ])('describes %s in one line', (error, expected) => {
    const line = fatalLine(error, false);
    expect(line).toContain(expected);
    expect(line.split('\n')).toHaveLength(2);
  });

  it('adds the stack only when debugging', () => {
    expect(fatalLine(new Error('x'), true)).toContain('config.test.ts');
  });
});
