// Crashes a member just before and just after each of its writes during a key move. The move must complete or roll
// back, and report which it did (section I of docs/design/rules.md).

import { describe, expect, it } from 'vitest';
import { CrashBench, type CrashPoint } from '../../jepsen-lite/sim/crash-points.js';
import { withLimits } from '../../jepsen-lite/sim/tight-limits.js';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import { SlotMap, SYSTEM_GROUP } from '../../proto/slots.js';
import type { Client } from '../../src/client/index.js';
import { errors } from '../../src/errors.js';
import { Numbering } from '../../src/mvcc/tables/routing-record.js';
import { sleep } from '../../src/runtime/sleep.js';

const WAIT_MS = 20_000;
const PARTITIONS = 2;
/**
 * With these limits the keys migrate in two batches: the first makes the move irreversible, and the second activates
 * the new routing.
 */
const LIMITS = { movePageKeys: 2, partitionsGrownMax: PARTITIONS };
const SLOTS = new SlotMap(PARTITIONS, [], []);
const keysOf = (partition: number, count: number): string[] =>
  Array.from({ length: 40 }, (_, i) => `k${i}/`)
    .filter((key) => SLOTS.partitionOf(Buffer.from(key)) === partition)
    .slice(0, count);
/** A split moves all of these keys except the first. */
const KEYS = [...keysOf(1, 1), ...keysOf(2, 3)];

type Outcome = 'completed' | 'rolled back';

interface Move {
  readonly kind: 'split' | 'merge';
  readonly from: number;
  readonly to: number;
}

/** A cluster with a few keys, and a record of their acknowledged writes. */
class Moves {
  readonly bench: CrashBench;
  readonly #writer: Client;
  /** An operator client for each member. */
  readonly #operators: ReadonlyMap<string, Client>;
  readonly #written = new Map<string, { value: string; modRevision: number; version: number }>();
  #revision = 0;

  private constructor(bench: CrashBench) {
    const { cluster } = bench;
    this.bench = bench;
    // Retry writes as an application would, so that each takes effect once and is acknowledged.
    this.#writer = cluster.client('writer', { retryWrites: true, callTimeoutMs: WAIT_MS });
    const through = (name: string) =>
      cluster.client('operator', { endpoints: [`${name}:2379`], callTimeoutMs: WAIT_MS });
    this.#operators = new Map(cluster.names.map((name) => [name, through(name)]));
  }

  static async start(size: number, partitions: number | 'auto'): Promise<Moves> {
    const moves = new Moves(await CrashBench.start(1, size, partitions));
    await moves.bench.world.wait(moves.#put(KEYS), WAIT_MS);
    return moves;
  }

  get table(): RoutingTable {
    return this.bench.group(this.bench.leaderOf(SYSTEM_GROUP), SYSTEM_GROUP).store.routing.table;
  }

  ownerOf(key: string): number {
    return new SlotMap(PARTITIONS, [], this.table.slots).partitionOf(Buffer.from(key));
  }

  /** Writes the keys sequentially, so each gets a higher revision than all earlier writes. */
  async #put(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      const value = `after ${this.#revision}`;
      const { revision } = await this.#writer.kv.put(key, value);
      expect(revision, `the revision of ${key}`).toBeGreaterThan(this.#revision);
      this.#revision = revision;
      this.#written.set(key, { value, modRevision: revision, version: (this.#written.get(key)?.version ?? 0) + 1 });
    }
  }

  /** Requests the move as an operator. Resolves to the reported outcome, or undefined if it is unknown. */
  #request(through: string, { kind, from, to }: Move): Promise<Outcome | undefined> {
    const operator = this.#operators.get(through) as Client;
    const call =
      kind === 'split'
        ? operator.call(PartitionsService.split, { from, to }, 'write')
        : operator.call(PartitionsService.merge, { from, into: to }, 'write');
    return call.then(
      () => 'completed',
      (error: Error) => {
        if (error.message.includes(errors.routingCheckTimedOut().message)) return 'rolled back';
        if (error.message.includes(errors.routingOutcomeUnknown().message)) return undefined;
        throw error;
      },
    );
  }

  /** Whether every group has a leader and no replica has a pending change. */
  get #isOver(): boolean {
    const { bench } = this;
    return bench.groupIds.every(
      (id) =>
        bench.leaderOf(id) !== '' &&
        bench.votersOf(id).every((name) => bench.group(name, id)?.store.routing.table.pending === false),
    );
  }

  /**
   * Moves keys during writes, and crashes `victim` at `point`. Resolves to undefined if the move finished before that
   * point.
   */
  async crash(move: Move, victim: string, point: CrashPoint): Promise<Outcome | undefined> {
    const { bench } = this;
    const { cluster, world } = bench;
    const before = KEYS.map((key) => this.ownerOf(key));
    const after = before.map((id, i) => (move.kind === 'split' && i === 0 ? id : move.to));
    let reported: Outcome | undefined;
    const crashed = await bench.crash(victim, point, async () => {
      // Send the request to another member, because the victim would never respond.
      const through = cluster.names.find((name) => name !== victim) as string;
      // The first split also switches to centrally assigned revisions. Make a second write, which coincides with that
      // switch.
      const written = KEYS.slice(this.table.numbering === Numbering.first ? -2 : -1);
      [reported] = await Promise.all([this.#request(through, move), this.#put(written)]);
      while (!this.#isOver) await sleep(world, 5);
    });
    await world.until('the move is over', WAIT_MS, () => this.#isOver);
    const owners = KEYS.map((key) => this.ownerOf(key));
    const outcome = `${owners}` === `${before}` ? 'rolled back' : 'completed';
    expect(owners).toEqual(outcome === 'completed' ? after : before);
    if (reported !== undefined || !crashed) expect(reported, 'the outcome reported to the operator').toBe(outcome);
    // The switch to centrally assigned revisions is complete or has not started, and keys move only after it (rule
    // I11).
    expect(outcome === 'completed' ? [Numbering.settled] : [Numbering.first, Numbering.settled]).toContain(
      this.table.numbering,
    );
    await this.#check();
    return crashed ? outcome : undefined;
  }

  async #check(): Promise<void> {
    const { bench } = this;
    const { kvs } = await bench.world.wait(this.#writer.kv.prefix('k'), WAIT_MS);
    const found = kvs.map(({ key, value, modRevision, version }) => [
      `${Buffer.from(key)}`,
      { value: `${Buffer.from(value)}`, modRevision, version },
    ]);
    expect(found).toEqual([...this.#written].sort(([a], [b]) => (a < b ? -1 : 1)));
    // In each partition that has keys, new revisions exceed all earlier ones.
    const oneOfEach = new Map(KEYS.map((key) => [this.ownerOf(key), key]));
    await bench.world.wait(this.#put([...oneOfEach.values()]), WAIT_MS);
    await bench.agree();
    for (const id of [1, 2]) {
      for (const name of bench.votersOf(id)) {
        const here = KEYS.filter((key) => bench.group(name, id).store.current(key) !== null);
        expect(here, `partition ${id} at ${name}`).toEqual(KEYS.filter((key) => this.ownerOf(key) === id));
      }
    }
    expect(bench.cluster.failures).toEqual([]);
  }
}

/** Crashes at each write in turn, until the move finishes before the crash point. */
async function atEveryWrite(
  powerFails: boolean,
  crash: (point: CrashPoint) => Promise<Outcome | undefined>,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (let write = 1, crashed = true; crashed; write++) {
    crashed = false;
    for (const when of ['before', 'after'] as const) {
      const outcome = await crash({ write, when, powerFails }).catch((cause: Error) => {
        throw new Error(`${when} write ${write}: ${cause.message}`, { cause });
      });
      if (outcome === undefined) continue;
      crashed = true;
      outcomes.push(outcome);
    }
  }
  return outcomes;
}

const ENDS = [
  ['process crash', false],
  ['power failure', true],
] as const;

/** A follower of both partition `id` and the system group, preferably one that is not a voter of `other`. */
function followerOf(bench: CrashBench, id: number, other: number): string {
  const leaders = [id, SYSTEM_GROUP].map((group) => bench.leaderOf(group));
  const followers = bench.votersOf(id).filter((name) => !leaders.includes(name));
  return followers.find((name) => !bench.votersOf(other).includes(name)) ?? (followers[0] as string);
}

/**
 * Returns the leader of partition `id`, after separating it from the system group's leader, which must survive the
 * crash. Leaders normally gather on one member.
 */
async function leaderApart(bench: CrashBench, id: number, other: number): Promise<string> {
  const leader = bench.leaderOf(id);
  if (leader !== bench.leaderOf(SYSTEM_GROUP)) return leader;
  const next = followerOf(bench, id, other);
  const memberId = bench.cluster.node(next)?.services.memberId ?? 0n;
  await bench.world.wait(bench.group(leader, id).transferLeadership(memberId), WAIT_MS);
  await bench.world.until('another member leads', WAIT_MS, () => bench.leaderOf(id) === next);
  return next;
}

const VICTIMS: Record<string, (bench: CrashBench, move: Move, point: CrashPoint) => string | Promise<string>> = {
  // The two tests together crash both leaders at every write: before it in one test, and after it in the other.
  'the leader of the source or the target': (bench, { from, to }, { when, powerFails }) =>
    (when === 'before') === powerFails ? leaderApart(bench, from, to) : leaderApart(bench, to, from),
  'the leader of the system group': (bench) => bench.leaderOf(SYSTEM_GROUP),
  'a follower of the source and the system group': (bench, { from, to }) => followerOf(bench, from, to),
  'a follower of the target and the system group': (bench, { from, to }) => followerOf(bench, to, from),
};

describe.each(Object.entries(VICTIMS))('a merge with a crash of %s', (_, victimOf) => {
  it.each(ENDS)('completes or rolls back at any write: %s', { timeout: 120_000 }, (_, powerFails) =>
    withLimits(LIMITS, async () => {
      const moves = await Moves.start(4, PARTITIONS);
      const outcomes = await atEveryWrite(powerFails, async (point) => {
        const from = moves.ownerOf(KEYS[1] as string);
        const move: Move = { kind: 'merge', from, to: 3 - from };
        return moves.crash(move, await victimOf(moves.bench, move, point), point);
      });
      moves.bench.cluster.closeClients();
      expect(outcomes).toContain('completed');
    }),
  );
});

// The first split switches to centrally assigned revisions (rule I11), and creates the new partition's Raft group. That
// happens once per cluster, so each crash needs a new cluster. All three members vote in every group, so two victims
// cover all roles.
describe.each([
  ['leads the source and the system group, and follows the target', [SYSTEM_GROUP, 1], ['rolled back', 'completed']],
  ['leads the target, and follows the source and the system group', [2], ['completed']],
] as const)('the first split of a growing cluster, with a crash of the member that %s', (_, leads, expected) => {
  const split: Move = { kind: 'split', from: 1, to: 2 };
  it.each(ENDS)('completes or rolls back at any write: %s', { timeout: 120_000 }, (_, powerFails) =>
    withLimits(LIMITS, async () => {
      const run = async (victim: string, point: CrashPoint) => {
        const moves = await Moves.start(3, 'auto');
        const outcome = await moves.crash(split, victim, point);
        moves.bench.cluster.closeClients();
        return { outcome, bench: moves.bench };
      };
      const { bench } = await run('n1', { write: Number.POSITIVE_INFINITY, when: 'before', powerFails });
      const victim = bench.leaderOf(leads[0]);
      expect(bench.groupIds.filter((id) => bench.leaderOf(id) === victim)).toEqual(leads);
      const outcomes = await atEveryWrite(powerFails, async (point) => (await run(victim, point)).outcome);
      expect(outcomes).toEqual(expect.arrayContaining([...expected]));
    }),
  );
});
