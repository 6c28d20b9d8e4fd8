// Puts a member into each state of the table in src/server/serving.ts, and compares what clients see with its row.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { HealthService, ServingStatus } from '../../../proto/gen/health.js';
import {
  AlarmAction,
  AlarmType,
  ClusterService,
  KVService,
  MaintenanceService,
  WatchService,
} from '../../../proto/gen/rpc.js';
import { formatIdentity } from '../../../proto/identity.js';
import { INCARNATION } from '../../../proto/metadata.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { switchoverMarkOf, WHOLE_CLUSTER } from '../../../src/mvcc/apply/corrupt-alarm.js';
import type { HttpRequest, RpcListenerOptions } from '../../../src/rpc/handlers.js';
import { describeHistory } from '../../../src/server/incarnation-check.js';
import { FakeCaller, type FakeStream } from '../../support/fakes/call.js';
import { FORCE, operatorOf, promote, TwoSites } from '../backup/two-sites.js';

const source = readFileSync(new URL('../../../src/server/serving.ts', import.meta.url), 'utf8');
const [, ...ROWS] = Array.from(source.matchAll(/^\/\/ {3}(\S.* {2}.*)$/gm), ([, row = '']) => row.split(/ {2,}/));
const ERROR_NAMES = [...new Set(ROWS.flat())].filter((cell) => cell in errors) as 'noLeader'[];

const key = Buffer.from('key');
/** A stream's error may wrap the one that the table names. */
const nameOf = (message: string): string =>
  ERROR_NAMES.find((name) => message.includes(errors[name]().message)) ?? message;

class Scene extends TwoSites {
  readonly #listeners = new Map<string, RpcListenerOptions>();
  #member = '';
  #metadata: Record<string, string> = {};
  #watch: FakeStream | undefined;

  override setFlags(cluster: SimCluster, source?: SimCluster): void {
    super.setFlags(cluster, source);
    const { startNode } = cluster;
    cluster.startNode = (config, runtime, deps) => {
      const createFront: typeof deps.createFront = (options) => {
        this.#listeners.set(config.name, options);
        return deps.createFront(options);
      };
      return startNode(config, runtime, { ...deps, createFront });
    };
  }

  /** Calls the handlers directly, because a client would retry, and could not connect before the member has joined. */
  get #caller(): FakeCaller {
    return new FakeCaller(this.#listeners.get(this.#member)?.methods ?? []);
  }

  /** Chooses the member under test. Its watch opens only with the other requests, unless `openWatch` is called. */
  choose(member: string, metadata: Record<string, string> = {}): void {
    this.#member = member;
    this.#metadata = metadata;
  }

  async openWatch(member: string, metadata?: Record<string, string>): Promise<void> {
    this.choose(member, metadata);
    expect(await this.#newWatch()).toBe('ok');
  }

  async #newWatch(): Promise<string> {
    try {
      this.#watch = this.#caller.stream(WatchService.watch.path, {}, this.#metadata);
    } catch (error) {
      return nameOf((error as Error).message);
    }
    this.#watch.write({ createRequest: { key } });
    await this.sleep(100);
    return this.#watchOutcome;
  }

  get #watchOutcome(): string {
    const { status, sent } = this.#watch ?? expect.fail('no watch was opened');
    if (status !== undefined) return nameOf(status.message);
    return sent[0]?.created === true && sent.every(({ canceled }) => !canceled) ? 'ok' : 'silent or cancelled';
  }

  #outcome(path: string, request: object): Promise<string> {
    return this.#caller.unary(path, request, this.#metadata).then(
      () => 'ok',
      (error: Error) => nameOf(error.message),
    );
  }

  async probe(path: string, query = ''): Promise<string> {
    const route = this.#listeners.get(this.#member)?.http?.get(path) ?? expect.fail(`no route ${path}`);
    const request = { method: 'GET', path, query: new URLSearchParams(query), headers: {}, peer: 'client:1' };
    return (await route(request as HttpRequest)).status === 200 ? 'ok' : 'fails';
  }

  async grpcHealth(service: string): Promise<string> {
    const response = await this.#caller.unary(HealthService.check.path, { service }).catch(() => undefined);
    return response?.status === ServingStatus.SERVING ? 'ok' : 'fails';
  }

  watchHealth(service: string): FakeStream {
    return this.#caller.stream(HealthService.watch.path, { service }, {});
  }

  /** The cells of the member's row. An open watch and a new one must fare alike. */
  async cells(): Promise<string[]> {
    const open = this.#watch && this.#watchOutcome;
    const watch = await this.#newWatch();
    expect(open ?? watch).toBe(watch);
    return [
      await this.#outcome(KVService.range.path, { key, serializable: true }),
      await this.#outcome(KVService.range.path, { key }),
      await this.#outcome(KVService.put.path, { key }),
      watch,
      await this.probe('/health'),
      await this.probe('/readyz'),
      await this.probe('/readyz', 'for=restart'),
      await this.probe('/readyz', 'for=clients'),
    ];
  }

  async raiseCorrupt(memberID: bigint): Promise<void> {
    const request = { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, memberID };
    await operatorOf(this.cluster).call(MaintenanceService.alarm, request, 'write');
  }

  nowAt(name: string): number {
    return this.services(name).runtime.clock.monotonicMs();
  }

  services(name: string) {
    return this.cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  }
}

/** How to enter each state, starting from the cluster n1 to n3. */
const STATES: Record<string, (scene: Scene) => Promise<void>> = {
  serving: (scene) => scene.openWatch('n1'),
  cold: async (scene) => {
    const restart = async (): Promise<void> => {
      scene.cluster.crash('n1');
      await scene.powerOn(scene.cluster);
      await scene.sleep(1_000);
      scene.choose('n1');
    };
    await scene.sleep(limits.coldAfterStartMs);
    await restart();
    await scene.sleep(scene.services('n1').runsSinceMs + limits.coldAfterStartMs - 500 - scene.nowAt('n1'));
    expect(await scene.probe('/readyz', 'for=restart')).toBe('fails');
    await scene.sleep(1_000);
    expect(await scene.probe('/readyz', 'for=restart')).toBe('ok');
    await restart();
  },
  'not joined': async (scene) => {
    scene.powerOff(scene.cluster);
    await scene.cluster.start('n1');
    scene.choose('n1');
  },
  corrupt: async (scene) => {
    await scene.openWatch('n1');
    // With a voter down, the member does not leave to repair itself.
    scene.cluster.crash(scene.cluster.leader === 'n3' ? 'n2' : 'n3');
    await scene.raiseCorrupt(scene.services('n1').memberId);
    await scene.sleep(200);
  },
  loading: async (scene) => {
    scene.separate();
    scene.setFlags(scene.other, scene.cluster);
    await scene.powerOn(scene.other);
    scene.choose('s1');
  },
  standby: async (scene) => {
    await scene.startStandby(scene.other, scene.cluster);
    await scene.openWatch('s1');
  },
  detached: async (scene) => {
    await scene.startStandby(scene.other, scene.cluster);
    await promote(scene.other, { force: true, detach: true });
    await scene.openWatch('s1');
    expect(await scene.probe('/readyz', 'for=clients&exclude=non_detached')).toBe('ok');
  },
  marked: async (scene) => {
    await scene.openWatch('n1');
    for (const id of [switchoverMarkOf(1n), WHOLE_CLUSTER]) await scene.raiseCorrupt(id);
    await scene.sleep(200);
  },
  'former primary': async (scene) => {
    await scene.startStandby(scene.other, scene.cluster);
    await scene.openWatch('n1');
    const watches = ['', 'restart', 'clients'].map((service) => scene.watchHealth(service));
    await promote(scene.other);
    await scene.becomes(scene.cluster, 'following');
    await scene.sleep(2 * limits.healthWatchIntervalMs);
    const { SERVING, NOT_SERVING } = ServingStatus;
    const statuses = watches.map(({ sent }) => sent.map(({ status }) => status));
    expect(statuses).toEqual([[SERVING], [SERVING], [SERVING, NOT_SERVING]]);
    expect(await scene.probe('/health', 'exclude=SWITCHOVER')).toBe('ok');
    expect(await scene.probe('/health', 'serializable=true')).toBe('ok');
  },
  superseded: async (scene) => {
    await scene.startStandby(scene.other, scene.cluster);
    await scene.openWatch('n1');
    await promote(scene.other, FORCE);
    await scene.becomes(scene.cluster, 'superseded');
  },
  'other incarnation': async (scene) => {
    await scene.startStandby(scene.other, scene.cluster);
    await scene.openWatch('s1', { [INCARNATION]: formatIdentity(describeHistory(scene.services('n1'))) });
    scene.powerOff(scene.cluster);
    await promote(scene.other, FORCE);
  },
  'full disk': async (scene) => {
    await scene.openWatch('n1');
    scene.cluster.machine('n1').disk.holdups.fill({ reserveBytes: 0, fails: false });
    await scene.cluster
      .client('writer', { endpoints: ['n2:2379'], retryWrites: true, callTimeoutMs: 20_000 })
      .kv.put('a', '');
    await scene.until(() => scene.services('n1').disks.isLeftBehind);
    await scene.sleep(3_000);
  },
  learner: async (scene) => {
    const { cluster } = scene;
    await scene.sleep(6_000);
    const request = { peerURLs: [peerUrlOf('n4')], isLearner: true };
    const { member } = await operatorOf(cluster).call(ClusterService.memberAdd, request, 'write');
    cluster.addNode('n4', member?.ID);
    await scene.powerOn(cluster);
    scene.choose('n4');
  },
  leaderless: async (scene) => {
    await scene.openWatch('n1', { hasleader: 'true' });
    for (const name of ['n2', 'n3']) scene.cluster.crash(name);
    await scene.sleep(8_000);
  },
};

it('the table has a row for each state', () => {
  expect(ROWS.map(([state]) => state)).toEqual(Object.keys(STATES));
});

it.each(ROWS)('a member in the state "%s" behaves as its row says', async (state, ...cells) => {
  const cluster = new SimCluster(1, 3);
  const scene = new Scene(cluster, true);
  scene.setFlags(cluster);
  await cluster.startAll();
  const compare = async (): Promise<void> => {
    await STATES[state]?.(scene);
    expect(await scene.cells()).toEqual(cells);
    expect(await Promise.all(['', 'restart', 'clients'].map((one) => scene.grpcHealth(one)))).toEqual(cells.slice(-3));
    expect(await scene.probe('/livez')).toBe('ok');
  };
  try {
    await cluster.world.wait(compare(), 120_000);
  } finally {
    for (const one of [cluster, scene.other]) one.closeClients();
  }
  expect([...cluster.failures, ...scene.other.failures]).toEqual([]);
});
