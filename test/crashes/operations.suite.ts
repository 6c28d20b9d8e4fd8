// Crashes a member just before and just after each write of an operation that takes several. For key moves, see
// key-moves.suite.ts.

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CrashBench, type CrashPoint } from '../../jepsen-lite/sim/crash-points.js';
import { op } from '../../src/client/index.js';
import { occurrences, placesOn } from '../support/disk-search.js';

const CRASHES = 20;
const WAIT_MS = 20_000;

interface Step {
  /** The member that crashes. */
  readonly victim: string;
  readonly work: () => Promise<unknown>;
  /** Checks in addition to those for every operation. */
  readonly check?: () => Promise<void>;
}

/**
 * Brings the cluster to the point just before an operation. `turn` labels the attempt, so each writes different data.
 */
type Prepare = (bench: CrashBench, turn: string, whose: 'leader' | 'follower') => Promise<Step>;

/** Moves a replica of partition 1 from `from` to the member that has none. */
function move(bench: CrashBench, from: string) {
  const { cluster } = bench;
  const to = cluster.names.find((name) => !bench.votersOf(1).includes(name)) ?? '';
  const idOf = (name: string): bigint => cluster.node(name)?.services.memberId ?? 0n;
  const request = { partition: 1, fromMember: idOf(from), toMember: idOf(to) };
  const begin = async (asked: string): Promise<void> => {
    for (;;) {
      const error = await cluster
        .node(asked)
        ?.services.placement.move(request)
        .then(
          () => undefined,
          ({ message }: Error) => message,
        );
      // The placement driver notices only a moment later that the previous move has finished.
      if (error?.includes('is moving already') !== true) return;
      await new Promise<void>((resolve) => bench.world.after(100, resolve));
    }
  };
  return { to, begin };
}

const OPERATIONS: Record<string, Prepare> = {
  'compacting the log': async (bench, turn, whose) => ({
    victim: bench.holder(1, whose),
    work: () => bench.put(bench.keys(1, 30), turn),
  }),

  compacting: async (bench, turn, whose) => {
    const keys = bench.keys(1, 10);
    for (const value of ['a', 'b']) await bench.world.wait(bench.put(keys, turn + value), WAIT_MS);
    const { header } = await bench.world.wait(bench.client.kv.prefix('k'), WAIT_MS);
    const work = () => bench.client.kv.compact(header?.revision ?? 0).catch(() => {});
    return { victim: bench.holder(1, whose), work };
  },

  'erasing compacted data': async (bench, turn, whose) => {
    const { cluster, world, client } = bench;
    const keys = bench.keys(1, 5);
    const secret = createHash('sha256').update(turn).digest('base64url');
    for (const value of [secret, turn]) await world.wait(bench.put(keys, value), WAIT_MS);
    const { header } = await world.wait(client.kv.prefix('k'), WAIT_MS);
    await world.wait(client.kv.compact(header?.revision ?? 0), WAIT_MS);
    const victim = bench.holder(1, whose);
    const defragment = async (): Promise<void> => {
      using operator = cluster.client('operator', { endpoints: [`${victim}:2379`] });
      await operator.maintenance.defragment();
    };
    const check = async (): Promise<void> => {
      await world.wait(defragment(), WAIT_MS);
      expect(occurrences(placesOn(cluster.machine(victim).disk), [secret])).toEqual([]);
    };
    return { victim, work: () => defragment().catch(() => {}), check };
  },

  'installing a snapshot': async (bench, turn) => {
    await bench.world.wait(bench.put(bench.keys(1, 30), turn), WAIT_MS);
    const from = bench.holder(1, 'follower');
    const { to, begin } = move(bench, from);
    return { victim: to, work: () => begin(from) };
  },

  'moving a replica': async (bench, turn, whose) => {
    await bench.world.wait(bench.put(bench.keys(1, 30), turn), WAIT_MS);
    const { begin } = move(bench, bench.holder(1, whose));
    return { victim: bench.holder(1, 'leader'), work: () => begin(bench.holder(1, 'follower')) };
  },

  'discarding a replica': async (bench, turn) => {
    await bench.world.wait(bench.put(bench.keys(1, 5), turn), WAIT_MS);
    const from = bench.holder(1, 'follower');
    await bench.world.wait(move(bench, from).begin(from), WAIT_MS);
    await bench.world.until('the member is no longer a voter', WAIT_MS, () => !bench.votersOf(1).includes(from));
    return { victim: from, work: async () => {} };
  },

  'revoking a lease': async (bench, turn, whose) => {
    const { lease: leases, kv } = bench.client;
    const keys = [1, 2].flatMap((id) => bench.keys(id, 2)).map((key) => `${key}leased`);
    const { id } = await bench.world.wait(leases.grant(60), WAIT_MS);
    await bench.world.wait(Promise.all(keys.map((key) => kv.put(key, turn, { lease: id }))), WAIT_MS);
    const end = () => leases.revoke(id).catch(() => {});
    const check = async (): Promise<void> => {
      // Repeat the request, because the first attempt may have had no effect.
      await bench.world.wait(end(), WAIT_MS);
      const found = await bench.world.wait(Promise.all(keys.map((key) => kv.get(key))), WAIT_MS);
      expect(found).toEqual(keys.map(() => undefined));
      expect((await bench.world.wait(leases.timeToLive(id), WAIT_MS)).ttlSeconds).toBe(-1);
    };
    return { victim: bench.holder(1, whose), work: end, check };
  },

  'deciding a cross-partition transaction': async (bench, turn, whose) => {
    const { kv } = bench.client;
    const keys = [1, 2].flatMap((id) => bench.keys(id, 2));
    const work = async (): Promise<void> => {
      for (const key of keys) bench.acknowledged(key, undefined);
      const txn = kv.txn().do(...keys.map((key) => op.put(key, turn)));
      const done = await txn.commit().catch(() => undefined);
      if (done !== undefined) for (const key of keys) bench.acknowledged(key, turn);
    };
    const check = async (): Promise<void> => {
      const found = await bench.world.wait(Promise.all(keys.map((key) => kv.get(key))), WAIT_MS);
      expect(new Set(found.map((pair) => `${pair?.value}`)).size).toBe(1);
    };
    // Crash the leader of partition 1, which coordinates the transaction, or the leader of participant 2.
    return { victim: bench.holder(whose === 'leader' ? 1 : 2, 'leader'), work, check };
  },
};

describe.each(Object.entries(OPERATIONS))('%s', (_, prepare) => {
  it.each([
    ['process crash', false],
    ['power failure', true],
  ])(
    'is completed or rolled back when a member crashes at any write: %s',
    { timeout: 240_000 },
    async (_, powerFails) => {
      const bench = await CrashBench.start(1, 4, 2);
      const crashAt = async (point: CrashPoint, turn: string, whose: 'leader' | 'follower'): Promise<boolean> => {
        const { victim, work, check } = await prepare(bench, turn, whose);
        const came = await bench.crash(victim, point, work);
        await bench.agree();
        await check?.();
        return came;
      };
      let crashes = 0;
      // Crash at each write until the operation finishes before the crash point; then repeat with another member.
      for (let round = 0; crashes < CRASHES; round++) {
        const whose = round % 2 === 0 ? 'leader' : 'follower';
        for (let write = 1, came = true; came; write++) {
          came = false;
          for (const when of ['before', 'after'] as const) {
            if (!(await crashAt({ write, when, powerFails }, `${round}.${write}${when}`, whose))) continue;
            came = true;
            crashes++;
          }
          if (round > 0 && crashes >= CRASHES) break;
        }
      }
      bench.cluster.closeClients();
    },
  );
});

describe('a log that is compacted under load', () => {
  it('retains the entries whose state is not flushed yet, so that a crashed member recovers', {
    timeout: 120_000,
  }, async () => {
    const bench = await CrashBench.start(1, 4, 2);
    const { cluster, world } = bench;
    const leader = bench.holder(1, 'leader');
    // Write more entries than the log retains, faster than the state is flushed.
    for (const turn of ['a', 'b', 'c']) await world.wait(bench.put(bench.keys(1, 30), turn), WAIT_MS);
    cluster.crash(leader, false);
    void cluster.start(leader);
    await world.until('the member is back', WAIT_MS, () => cluster.serves(leader) || cluster.failures.length > 0);
    expect(cluster.failures).toEqual([]);
    await bench.agree();
    cluster.closeClients();
  });
});
