// Prometheus scrapes a real cluster, and promtool checks the rules and the metrics.

import { execFile } from 'node:child_process';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { KVService, LeaseService, WatchService } from '../../proto/gen/rpc.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { DASHBOARD_QUERIES, RULE_FILES, RULE_TEST_FILES } from '../deploy/monitoring-files.js';
import { TestAuthority } from '../support/fakes/certificates.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { sleep, until } from '../support/harness/wait.js';
import { allMetrics } from './all-metrics.js';
import { JOB, Prometheus } from './prometheus.js';

/** Longer than every `for` clause, except those of the slow burns, HexkeepBackupBacklog and HexkeepBackupSnapshotOld. */
const HEALTHY_MS = 20_000;
const FAILED =
  'grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"';

/** The series that etcd's alerts and dashboard (contrib/mixin) select, and that are above zero in a busy cluster. */
const ETCD_SERIES = [
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_quota_backend_bytes',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'process_resident_memory_bytes',
  'grpc_server_started_total{grpc_service="etcdserverpb.Watch", grpc_type="bidi_stream"}',
  ...[
    'grpc_server_started_total{grpc_type="unary"}',
    'grpc_server_handled_total{grpc_code="OK"}',
    'grpc_server_handling_seconds_bucket{grpc_type="unary", grpc_method="Put", le="10"}',
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"}',
    'etcd_disk_backend_commit_duration_seconds_bucket{le="8.192"}',
    'etcd_network_peer_round_trip_time_seconds_bucket{To!="", le="3.2768"}',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
    'etcd_network_peer_received_bytes_total{From!=""}',
    'etcd_network_peer_sent_bytes_total{To!=""}',
  ].map((series) => `rate(${series}[15s])`),
];
/** Those that must exist even while they are zero. */
const ETCD_ZERO_SERIES = [
  `grpc_server_handled_total{grpc_type="unary", ${FAILED}}`,
  'grpc_server_handled_total{grpc_service="etcdserverpb.Watch", grpc_type="bidi_stream"}',
  'grpc_server_handled_total{grpc_service="etcdserverpb.Lease", grpc_type="bidi_stream"}',
  'etcd_network_peer_sent_failures_total{To!=""}',
  'etcd_server_proposals_failed_total',
];

/** Names that break promtool's conventions, but that etcd and Node's metrics library use. */
const INHERITED_NAMES =
  /^(etcd_debugging_mvcc_\w+_total|etcd_server_proposals_(applied|committed)_total|etcd_server_health_(success|failures)|nodejs_active_\w+_total) (non-)?counter metrics should/;

function promtool(args: readonly string[], input = ''): Promise<{ code: number | string; output: string }> {
  return new Promise((resolve) => {
    const child = execFile('promtool', args, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (error.code ?? error.message), output: stdout + stderr }),
    );
    if (input !== '') child.stdin?.end(input);
  });
}

describe('promtool', () => {
  it.each([
    ['the rules', ['check', 'rules', '--lint-fatal', ...RULE_FILES]],
    ['the unit tests of the rules', ['test', 'rules', ...RULE_TEST_FILES]],
    ['the configuration for Compose', ['check', 'config', join(ROOT, 'deploy/prometheus/prometheus.yml')]],
  ])('accepts %s', async (_, args) => {
    const { code, output } = await promtool(args);
    expect(code, output).toBe(0);
    expect(output).toContain('SUCCESS');
  });
});

describe('a cluster with TLS, two partitions and a backup', () => {
  let authority: TestAuthority;
  let cluster: Cluster;
  let prometheus: Prometheus;

  const isPositive = async (expression: string): Promise<boolean> =>
    (await prometheus.query(`${expression} > 0`)).length > 0;
  const scrape = (member: Member): Promise<string> =>
    new Promise((resolve, reject) => {
      const options = { ca: authority.ca.cert, agent: false };
      get(`https://${member.endpoint}/metrics`, options, (response) => resolve(text(response))).on('error', reject);
    });

  async function readAndWrite(untilMs: number): Promise<void> {
    for (let i = 0; performance.now() < untilMs; i++) {
      const caller = cluster.caller(cluster.members[i % 3] as Member);
      const key = Buffer.from(`key${i % 50}`);
      await caller.unary(KVService.put, { key, value: Buffer.alloc(100) });
      await caller.unary(KVService.range, { key });
      await sleep(20);
    }
  }

  /** Each holder lets its lease expire, and the next one waits for that. */
  async function takeOver(untilMs: number): Promise<void> {
    const caller = cluster.caller(cluster.members[0] as Member);
    while (performance.now() < untilMs) {
      const { ID } = await caller.unary(LeaseService.leaseGrant, { TTL: 2 });
      await caller.unary(LockService.lock, { name: Buffer.from('job'), lease: ID });
      const next = await caller.unary(LeaseService.leaseGrant, { TTL: 60 });
      await caller.unary(LockService.lock, { name: Buffer.from('job'), lease: next.ID }, 30_000);
      await caller.unary(LeaseService.leaseRevoke, { ID: next.ID });
    }
  }

  beforeAll(async () => {
    authority = new TestAuthority();
    const { certFile, keyFile } = authority.issue('member');
    const flags = [
      ...['', 'peer-'].flatMap((side) => [`--${side}cert-file=${certFile}`, `--${side}key-file=${keyFile}`]),
      `--peer-trusted-ca-file=${authority.caFile}`,
      '--partitions=2',
      `--backup-target=${join(authority.folder, 'backup')}`,
    ];
    cluster = await Cluster.start({ kind: 'hexkeep', scheme: 'https', ca: authority.ca.cert, flags });
    prometheus = await Prometheus.start({ targets: cluster.endpoints, caFile: authority.caFile });
    const watch = cluster.caller(cluster.members[1] as Member).stream(WatchService.watch);
    watch.send({ createRequest: { key: Buffer.from('key'), rangeEnd: Buffer.from('kez') } });
    const untilMs = performance.now() + HEALTHY_MS;
    await Promise.all([readAndWrite(untilMs), takeOver(untilMs)]);
  });

  afterAll(async () => {
    await prometheus?.close();
    await cluster?.close();
    authority?.remove();
  });

  it('returns numbers for every query of the Grafana dashboard', async () => {
    const empty: string[] = [];
    for (const { title, expr } of DASHBOARD_QUERIES) {
      const samples = await prometheus.query(expr.replaceAll('$job', JOB).replaceAll('$__rate_interval', '15s'));
      if (!samples.some(({ value }) => Number.isFinite(value))) empty.push(`${title}: ${expr}`);
    }
    expect(DASHBOARD_QUERIES.length).toBeGreaterThan(40);
    expect(empty).toEqual([]);
  });

  it("has the series of etcd's alerts and dashboard", async () => {
    for (const series of ETCD_SERIES) expect(await isPositive(series), series).toBe(true);
    for (const series of ETCD_ZERO_SERIES)
      expect(await prometheus.query(`count by (instance) (${series})`), series).toHaveLength(3);
  });

  it('measures takeovers, lock waits and all three objectives', async () => {
    expect(await isPositive('etcd_debugging_server_lease_expired_total')).toBe(true);
    expect(await isPositive('hexkeep_takeover_seconds_sum')).toBe(true);
    expect(await isPositive('hexkeep_lock_wait_seconds_sum - 1')).toBe(true);
    expect(await isPositive('max_over_time(hexkeep_lock_waiters[1m])')).toBe(true);
    const rates = await prometheus.query('hexkeep:slo_burn_rate:3d');
    expect(rates.map(({ labels }) => labels['slo']).sort()).toEqual(['availability', 'latency', 'takeover']);
  });

  it('raises no alert while it is healthy', async () => {
    expect(await prometheus.ruleErrors()).toEqual([]);
    expect(await prometheus.everFired()).toEqual([]);
    expect((await prometheus.alerts()).map(({ name }) => name)).not.toContain('HexkeepBackupSnapshotOld');
  });

  it('serves valid metrics, all of which are in the reference', async () => {
    const page = await scrape(cluster.members[0] as Member);
    const { output } = await promtool(['check', 'metrics'], page);
    expect(output).toContain('etcd_server_health_success');
    expect(output.split('\n').filter((line) => line !== '' && !INHERITED_NAMES.test(line))).toEqual([]);
    const documented = new Set((await allMetrics()).definitions.map(({ name }) => name));
    const served = Array.from(page.matchAll(/^# TYPE (?!process_|nodejs_)(\w+)/gm), ([, name]) => name as string);
    expect(served.filter((name) => !documented.has(name))).toEqual([]);
    expect(page).toMatch(/^hexkeep_metric_series_dropped_total 0$/m);
  });

  it('counts failed sends, proposals and requests when it loses its quorum', async () => {
    const leader = await cluster.leader();
    const others = cluster.members.filter((member) => member !== leader);
    await Promise.all(others.map((member) => member.kill()));
    await expect(cluster.caller(leader).unary(LeaseService.leaseGrant, { TTL: 60 }, 30_000)).rejects.toThrow();
    for (const series of [
      'rate(etcd_network_peer_sent_failures_total[5s])',
      'etcd_server_proposals_failed_total',
      `grpc_server_handled_total{${FAILED}}`,
    ])
      await until(series, () => isPositive(series), 15_000, 250);
    for (const alert of ['HexkeepMemberDown', 'HexkeepPeerUnreachable', 'HexkeepQuorumAtRisk', 'HexkeepNoLeader'])
      await prometheus.untilFiring(alert);
  });
});
