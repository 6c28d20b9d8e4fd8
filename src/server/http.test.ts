import { Readable } from 'node:stream';
import { beforeEach, describe, expect, it } from 'vitest';
import { AlarmRequest, PutRequest } from '../../proto/gen/rpc.js';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode, MEMBER } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { createMetrics, type Metrics } from '../observability/metrics.js';
import type { HttpRoutes } from '../rpc/handlers.js';
import { createApi } from './api.js';
import { createHttpRoutes } from './http.js';
import { createMethods } from './methods.js';

let node: FakeNode;
let metrics: Metrics;
let routes: HttpRoutes;

beforeEach(async () => {
  node = await FakeNode.create();
  metrics = createMetrics(node.services, { process: false });
  routes = createHttpRoutes(createApi(node.services), metrics);
});

async function request(
  path: string,
  method = 'GET',
): Promise<[status: number, body: string, type: string | undefined]> {
  const url = new URL(path, 'http://x');
  const route = routes.get(url.pathname);
  if (route === undefined) throw new Error(`no route ${path}`);
  const response = await route({
    method,
    path: url.pathname,
    query: url.searchParams,
    headers: {},
    body: Readable.from([]),
    peer: 'x:1',
    onClose: () => {},
    onStop: () => {},
  });
  return [response.status, String(response.body), response.headers['content-type']];
}

it('reports a size above 0 without any key, because etcdctl 3.6 divides by it', async () => {
  const call = new FakeCaller(createMethods(createApi(node.services)));
  expect(await call.unary('/etcdserverpb.Maintenance/Status')).toMatchObject({ dbSize: 1, dbSizeInUse: 1 });
});

it('reports history as in use, because a defragmentation does not free it', async () => {
  const call = new FakeCaller(createMethods(createApi(node.services)));
  for (let i = 0; i < 4; i++)
    await call.unary('/etcdserverpb.KV/Put', { key: Buffer.from('k'), value: Buffer.alloc(500) });
  const { dbSize, dbSizeInUse } = await call.unary('/etcdserverpb.Maintenance/Status');
  expect(dbSize).toBeGreaterThan(2_000);
  expect(dbSizeInUse).toBe(dbSize);
  expect((await request('/metrics'))[1]).toContain(`\netcd_mvcc_db_total_size_in_use_in_bytes ${dbSize}\n`);
});

describe('/health', () => {
  it('reports health as a string', async () => {
    expect(await request('/health')).toEqual([200, '{"health":"true","reason":""}', 'text/plain; charset=utf-8']);
    expect(node.readIndexes).toBe(1);
  });

  it('is false without a leader or quorum, or with an alarm', async () => {
    node.lead(0n);
    expect((await request('/health')).slice(0, 2)).toEqual([503, '{"health":"false","reason":"RAFT NO LEADER"}']);
    expect((await request('/health?serializable=true'))[0]).toBe(200);
    node.lead(2n);
    node.broken = errors.timeout();
    expect((await request('/health'))[0]).toBe(503);
    node.broken = undefined;
    await node.group.propose(CommandKind.alarm, AlarmRequest.encode({ action: 1, memberID: MEMBER, alarm: 1 }));
    expect((await request('/health'))[0]).toBe(503);
    expect((await request('/health?exclude=NOSPACE'))[0]).toBe(200);
    expect((await request('/livez'))[0]).toBe(200);
    expect(await metrics.text()).toMatch(/^etcd_server_health_failures 3$/m);
  });

  it.each(['/health', '/version', '/metrics', '/livez', '/readyz'])('%s refuses POST', async (path) => {
    expect((await request(path, 'POST')).slice(0, 2)).toEqual([405, 'Method Not Allowed\n']);
  });
});

it('/readyz refuses an unknown purpose', async () => {
  const refusal = 'the parameter "for" must be "clients" or "restart"\n';
  expect((await request('/readyz?for=client')).slice(0, 2)).toEqual([400, refusal]);
});

describe('/livez and /readyz', () => {
  const all = '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\n';
  it.each([
    ['/livez', 'ok\n'],
    ['/livez?verbose', '[+]serializable_read ok\nok\n'],
    ['/livez/serializable_read', 'ok\n'],
    ['/readyz', 'ok\n'],
    ['/readyz?verbose', `${all}ok\n`],
    ['/readyz?verbose&for=restart', `${all}[+]warm ok\nok\n`],
    ['/readyz?verbose&for=clients', `${all}[+]primary ok\n[+]non_detached ok\nok\n`],
    ['/readyz?verbose&exclude=non_learner&exclude=later', `${all.replace('[+]non_learner ok\n', '')}ok\n`],
    ['/readyz/linearizable_read?verbose', '[+]linearizable_read ok\nok\n'],
  ])('%s', async (path, body) => {
    expect(await request(path)).toEqual([200, body, 'text/plain; charset=utf-8']);
  });

  it('name each failed check and its reason', async () => {
    node.broken = errors.timeout();
    const failed = '[-]linearizable_read failed: etcdserver: request timed out\n';
    expect((await request('/readyz')).slice(0, 2)).toEqual([
      503,
      `${all.replace('[+]linearizable_read ok\n', failed)}\n`,
    ]);
    expect((await request('/readyz/linearizable_read')).slice(0, 2)).toEqual([503, `${failed}\n`]);
    for (const path of ['/livez', '/readyz?exclude=linearizable_read', '/readyz/data_corruption'])
      expect((await request(path))[0], path).toBe(200);
    node.broken = undefined;
    await node.group.propose(CommandKind.alarm, AlarmRequest.encode({ action: 1, memberID: MEMBER, alarm: 2 }));
    expect((await request('/readyz/data_corruption'))[1]).toContain('failed: alarm activated: CORRUPT');
  });
});

describe('/version', () => {
  it('reports the etcd version that clients expect', async () => {
    expect(await request('/version')).toEqual([
      200,
      '{"etcdserver":"3.6.14","etcdcluster":"3.6.0","storage":"3.6.0"}',
      'application/json',
    ]);
  });

  it.each([
    ['3.4.39', '{"etcdserver":"3.4.39","etcdcluster":"3.4.0"}'],
    ['3.6.7', '{"etcdserver":"3.6.7","etcdcluster":"3.6.0","storage":"3.6.0"}'],
  ])('reports %s if configured to', async (reportedVersion, body) => {
    const services = { ...node.services, config: { ...node.services.config, reportedVersion } };
    routes = createHttpRoutes(createApi(services), metrics);
    expect((await request('/version'))[1]).toBe(body);
  });
});

describe('/metrics', () => {
  const value = async (name: string): Promise<number | undefined> => {
    const line = (await request('/metrics'))[1].split('\n').find((l) => l.startsWith(`${name} `));
    return line === undefined ? undefined : Number(line.slice(name.length + 1));
  };

  it('counts store operations', async () => {
    const put = PutRequest.encode({ key: Buffer.from('a') });
    await node.group.propose(CommandKind.put, put);
    await node.group.propose(CommandKind.put, put);
    expect(await value('etcd_mvcc_put_total')).toBe(2);
    expect(await value('etcd_debugging_mvcc_current_revision')).toBe(3);
    expect(await value('etcd_debugging_mvcc_keys_total')).toBe(1);
    expect(await value('etcd_server_proposals_applied_total')).toBe(2);
    expect(await value('etcd_server_is_leader')).toBe(1);
    expect(await value('hexkeep_data_dir_bytes')).toBe(4_096);
    node.lead(0n);
    node.lead(2n);
    node.lead(2n);
    node.lead(MEMBER);
    expect(await value('etcd_server_leader_changes_seen_total')).toBe(3);
    expect(await value('etcd_server_has_leader')).toBe(1);
  });

  it('counts calls by method and code', async () => {
    const [method] = createMethods(createApi(node.services));
    if (method === undefined) throw new Error('no method');
    const { observer } = metrics;
    for (const code of [0, 0, 14]) {
      observer.started(method);
      observer.received(10);
      observer.finished(method, code);
    }
    observer.started(method);
    observer.sent(7);
    const labels = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Range"';
    expect(await value(`grpc_server_started_total{${labels}}`)).toBe(4);
    expect(await value(`grpc_server_handled_total{${labels},grpc_code="OK"}`)).toBe(2);
    expect(await value(`grpc_server_handled_total{${labels},grpc_code="Unavailable"}`)).toBe(1);
    expect(await value('etcd_network_client_grpc_received_bytes_total')).toBe(30);
    expect(await value('etcd_network_client_grpc_sent_bytes_total')).toBe(7);
  });

  it("includes metrics from the node's components", async () => {
    let synced: (ms: number) => void = () => {};
    let ticked: (lateMs: number) => void = () => {};
    const peer = { up: true, pendingCalls: 2, sentFrames: 4, sentBytes: 5, receivedBytes: 6 };
    const with_ = createMetrics(node.services, {
      process: true,
      groups: [
        {
          proposals: { size: 1, failures: 2 },
          reads: { size: 3, slowRounds: 0, failedRounds: 0 },
          isQuiet: true,
          leadership: { isLeader: false },
        },
      ],
      transport: { peers: new Map([[0xabn, peer]]) },
      log: {
        writtenBytes: 7,
        onSynced: (fn) => {
          synced = fn;
        },
      },
      ticks: {
        ticks: 0,
        onTick: (fn) => {
          ticked = fn;
        },
      },
    });
    synced(3);
    ticked(12);
    const text = await with_.text();
    for (const line of [
      'etcd_server_proposals_pending 1',
      'etcd_server_proposals_failed_total 2',
      'hexkeep_reads_pending 3',
      'etcd_disk_wal_write_bytes_total 7',
      'hexkeep_peer_up{peer="ab"} 1',
      `etcd_network_active_peers{Local="${node.services.memberId.toString(16)}",Remote="ab"} 1`,
      'hexkeep_peer_sent_frames_total{peer="ab"} 4',
      'etcd_network_peer_sent_bytes_total{To="ab"} 5',
      'etcd_network_peer_received_bytes_total{From="ab"} 6',
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0',
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1',
      'hexkeep_tick_delay_seconds_bucket{le="0.008"} 0',
      'hexkeep_tick_delay_seconds_bucket{le="0.016"} 1',
    ]) {
      expect(text.split('\n')).toContain(line);
    }
    expect(text).toMatch(/^process_cpu_seconds_total /m);
    expect(text).toMatch(/^nodejs_eventloop_lag_seconds /m);
    expect(text).not.toMatch(/^nodejs_eventloop_lag_p99/m);
  });
});
