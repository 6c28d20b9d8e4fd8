import { beforeEach, describe, expect, it } from 'vitest';
import { RangePart } from '../../proto/gen/remote.js';
import { CompactionRequest, PutRequest, RangeRequest } from '../../proto/gen/rpc.js';
import { here } from '../../test/support/fakes/here.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { turn } from '../../test/support/fakes/scheduler.js';
import { errors } from '../errors.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { ClosedRevisionTracker } from '../multiraft/replica/closed-revision.js';
import { packNumbers } from '../multiraft/transport/wire.js';
import { encodeCommand, stamp } from '../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import {
  type CurrentRevision,
  LINEARIZABLE,
  type ReadSnapshot,
  ReadSnapshots,
  SERIALIZABLE,
} from './read-snapshots.js';

const ALL = RangeRequest.decode(RangeRequest.encode({ key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') }));

/** A local replica of one partition. The test controls when its leader responds. */
class Partition {
  readonly closed: ClosedRevisionTracker;
  readonly group: GroupHandle;
  readonly store: MvccStore;
  readonly #cluster: Cluster;
  #index = 0;
  /** Number of queries sent to the leader. */
  asked = 0;
  /** The highest revision that the partition's leader knows. */
  leaderKnows = 0;
  hasLeader = true;
  #answers: (() => void)[] = [];
  /** While true, the leader's responses are held back. */
  isSlow = false;

  constructor(cluster: Cluster, store: MvccStore) {
    this.#cluster = cluster;
    this.store = store;
    this.closed = new ClosedRevisionTracker(store);
    const group: Pick<GroupHandle, 'store' | 'closed' | 'readIndex'> = {
      store,
      closed: this.closed,
      readIndex: () => this.#readIndex(),
    };
    this.group = here(group as GroupHandle);
  }

  async #readIndex(): Promise<number> {
    this.asked++;
    const beganMs = this.#cluster.nowMs;
    const known = this.#cluster.revisions.known;
    if (!this.hasLeader) throw errors.timeout();
    if (this.isSlow) await new Promise<void>((resolve) => this.#answers.push(resolve));
    this.leaderKnows = Math.max(this.leaderKnows, known);
    this.#cluster.revisions.learn(this.leaderKnows);
    this.closed.reached(this.leaderKnows, beganMs);
    return this.leaderKnows;
  }

  answer(): void {
    this.isSlow = false;
    for (const answer of this.#answers.splice(0)) answer();
  }

  /** Applies a put to the local replica. */
  put(key: string, revision: number): Promise<void> {
    const put = PutRequest.encode({ key: Buffer.from(key), value: Buffer.from(String(revision)) });
    return this.#apply(CommandKind.put, put, revision);
  }

  compact(revision: number): Promise<void> {
    return this.#apply(CommandKind.compact, CompactionRequest.encode({ revision }));
  }

  #apply(kind: CommandKind, payload: Uint8Array, revision = 0): Promise<void> {
    const index = ++this.#index;
    const plain = encodeCommand(kind, 1n, index, payload);
    const data = revision > 0 ? stamp(plain, revision) : plain;
    return this.store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  }
}

class Cluster {
  nowMs = 1_000;
  newest = 0;
  sequencer: Error | undefined;
  asked = 0;
  readonly revisions: CurrentRevision & { known: number; hasSequencer: boolean } = {
    isStill: false,
    isSinglePartition: false,
    known: 0,
    hasSequencer: true,
    learn(revision) {
      this.known = Math.max(this.known, revision);
    },
    current: async () => {
      this.asked++;
      if (this.sequencer !== undefined) throw this.sequencer;
      this.revisions.learn(this.newest);
      return this.newest;
    },
  };
  readonly snapshots = new ReadSnapshots({ monotonicMs: () => this.nowMs }, this.revisions);
  readonly a: Partition;
  readonly b: Partition;

  constructor(a: MvccStore, b: MvccStore) {
    this.a = new Partition(this, a);
    this.b = new Partition(this, b);
  }

  static async open(): Promise<Cluster> {
    const store = () => openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 0, sequenced: true });
    return new Cluster(await store(), await store());
  }

  get both(): GroupHandle[] {
    return [this.a.group, this.b.group];
  }

  of(ageMsMax: number, groups = this.both, named = 0): Promise<string> {
    return Promise.resolve(this.snapshots.local(groups, ageMsMax, named) ?? this.snapshots.newest(groups, named)).then(
      shown,
    );
  }

  get questions(): number {
    return this.asked + this.a.asked + this.b.asked;
  }
}

/** Formats a snapshot as `revision: key@modRevision …`. */
async function shown(snapshot: ReadSnapshot): Promise<string> {
  const { kvs } = await snapshot.range(ALL);
  return `${snapshot.revision}: ${kvs.map((kv) => `${Buffer.from(kv.key)}@${kv.modRevision}`).join(' ')}`;
}

let cluster: Cluster;
let a: Partition;
let b: Partition;

beforeEach(async () => {
  cluster = await Cluster.open();
  ({ a, b } = cluster);
  await a.put('a', 5);
  await b.put('b', 6);
  await a.put('a', 10);
});

describe('a serializable read over partitions', () => {
  it('returns the newest complete local snapshot without contacting any leader', async () => {
    a.hasLeader = b.hasLeader = false;
    cluster.sequencer = errors.noLeader();
    expect(await cluster.of(SERIALIZABLE)).toBe('6: a@5 b@6');
    b.closed.told(1, 30);
    expect(await cluster.of(SERIALIZABLE)).toBe('10: a@10 b@6');
    expect(cluster.questions).toBe(0);
  });

  it('never shows half a transaction', async () => {
    b.closed.told(1, 19);
    await a.put('a', 20); // The same transaction writes to b, which has not applied it yet.
    expect(await cluster.of(SERIALIZABLE)).toBe('19: a@10 b@6');
    await b.put('b', 20);
    expect(await cluster.of(SERIALIZABLE)).toBe('20: a@20 b@20');
  });

  it('queries the leaders when the local snapshot is compacted', async () => {
    await a.compact(10);
    cluster.newest = 12;
    expect(await cluster.of(SERIALIZABLE)).toBe('12: a@10 b@6');
    expect(cluster.questions).toBe(3);
  });

  it('is unaffected by the compaction of a partition that has not changed since', async () => {
    await b.compact(20);
    expect(await cluster.of(SERIALIZABLE, [b.group])).toBe('6: b@6');
    await a.compact(6);
    expect(await cluster.of(SERIALIZABLE)).toBe('6: a@5 b@6');
    expect(cluster.questions).toBe(0);
  });

  it('rejects a compacted revision, wherever the keys are', async () => {
    await a.put('a', 20);
    await a.compact(15);
    await b.compact(15);
    b.closed.told(1, 30);
    const snapshot =
      cluster.snapshots.local([b.group], SERIALIZABLE, 14) ?? (await cluster.snapshots.newest([b.group], 14));
    await expect(snapshot.range({ ...ALL, revision: 14 })).rejects.toThrow('has been compacted');
    expect((await snapshot.range({ ...ALL, revision: 15 })).count).toBe(1);
  });

  it('queries the leaders only for a revision that is not complete locally', async () => {
    cluster.newest = 12;
    expect(await cluster.of(SERIALIZABLE, cluster.both, 6)).toBe('6: a@5 b@6');
    expect(cluster.questions).toBe(0);
    expect(await cluster.of(SERIALIZABLE, cluster.both, 12)).toBe('12: a@10 b@6');
    expect(await cluster.of(SERIALIZABLE, cluster.both, 13)).toBe('12: a@10 b@6');
  });
});

describe('a partition without a local replica', () => {
  it.each([SERIALIZABLE, 500])('is read from its leader, whatever the allowed staleness: %i', async (ageMsMax) => {
    await cluster.of(LINEARIZABLE);
    const before = cluster.questions;
    Object.assign(b.group, { isHere: false, callLeader: async () => Promise.reject(errors.timeout()) });
    await expect(cluster.of(ageMsMax)).rejects.toThrow('request timed out');
    expect(cluster.questions).toBeGreaterThan(before);
    await cluster.of(ageMsMax, [a.group]);
  });

  it('is also read from its leader if a new local replica is behind the closed revision', async () => {
    const shown = { key: Buffer.from('b'), modRevision: 19 };
    const callLeader = async (method: PeerMethod) =>
      method === PeerMethod.closedRevision
        ? packNumbers(20, 0)
        : RangePart.encode({ revision: 20, kvs: [shown], count: 1 });
    Object.assign(b.group, { isHere: false, callLeader });
    const snapshot = await cluster.snapshots.newest([b.group]);
    Object.assign(b.group, { isHere: true });
    expect((await snapshot.range(ALL)).kvs).toMatchObject([shown]);
    await b.put('b', 21);
    expect((await snapshot.range(ALL)).kvs).toMatchObject([{ modRevision: 6 }]);
  });
});

describe('a linearizable read of one partition', () => {
  beforeEach(() => {
    a.leaderKnows = 10;
  });

  it.each([
    ['queried before the partition', false, 1],
    ['when idle, queried along with the partition, which is read again if it was behind', true, 2],
  ])('C1: reads at the revision that the sequencer reports: %s', async (_, isStill, claims) => {
    Object.assign(cluster.revisions, { isStill });
    // The revision of a write to another partition, which this node has not seen.
    cluster.newest = 20;
    expect(await cluster.of(LINEARIZABLE, [a.group])).toBe('20: a@10');
    expect([cluster.asked, a.asked]).toEqual([1, claims]);
    expect(await cluster.of(LINEARIZABLE, [a.group])).toBe('20: a@10');
    expect([cluster.asked, a.asked]).toEqual([2, claims + 1]);
  });

  it('reads at the highest revision that the partition knows if there is no sequencer', async () => {
    cluster.revisions.hasSequencer = false;
    expect(await cluster.of(LINEARIZABLE, [a.group])).toBe('10: a@10');
  });
});

describe('a linearizable read over partitions', () => {
  beforeEach(() => {
    a.leaderKnows = 10;
    b.leaderKnows = 14;
  });

  it('C3: reads at the revision that the sequencer reports', async () => {
    cluster.newest = 20;
    expect(await cluster.of(LINEARIZABLE)).toBe('20: a@10 b@6');
    expect([a.asked, b.asked]).toEqual([1, 1]);
  });

  it.each([
    ['there is no sequencer', false, undefined],
    ['the sequencer does not respond', true, errors.timeout()],
    ['the sequencer has lost its leadership', true, errors.leaderChanged()],
  ])('C3: reads at the highest header revision of its partitions when %s', async (_, hasSequencer, failure) => {
    cluster.revisions.hasSequencer = hasSequencer;
    cluster.sequencer = failure;
    expect(await cluster.of(LINEARIZABLE)).toBe('14: a@10 b@6');
    expect([a.asked, b.asked]).toEqual([2, 2]);
    expect(a.leaderKnows).toBe(14);
  });

  it('is rejected when too many requests wait for the sequencer, without falling back to the partitions', async () => {
    cluster.sequencer = errors.tooManyRequests();
    await expect(cluster.of(LINEARIZABLE)).rejects.toThrow('too many requests');
    expect([a.asked, b.asked]).toEqual([0, 0]);
  });

  it('C4: without a sequencer, serves a revision that some partition knows, and otherwise fails with no leader', async () => {
    cluster.revisions.hasSequencer = false;
    expect(await cluster.of(LINEARIZABLE, cluster.both, 14)).toBe('14: a@10 b@6');
    await expect(cluster.of(LINEARIZABLE, cluster.both, 15)).rejects.toThrow('no leader');
  });
});

describe('a read with bounded staleness', () => {
  const AGE_MS = 500;

  it.each([
    ['one partition', () => [a.group]],
    ['several', () => cluster.both],
  ])('of %s is served locally if the last leader query started within the bound', async (_, groups) => {
    const at = async (nowMs: number): Promise<number> => {
      const before = cluster.questions;
      cluster.nowMs = nowMs;
      await cluster.of(AGE_MS, groups());
      return cluster.questions - before;
    };
    expect(await at(1_000)).toBeGreaterThan(0);
    expect(await at(1_200)).toBe(0);
    // The clock may run 2 % slow.
    expect(await at(1_491)).toBeGreaterThan(0);
  });

  it('measures staleness from the start of the query, not from its response', async () => {
    a.isSlow = true;
    const slow = cluster.of(AGE_MS, [a.group]);
    await turn();
    cluster.nowMs += 400;
    a.answer();
    await slow;
    cluster.nowMs += 200;
    a.isSlow = true;
    let isAnswered = false;
    const next = cluster.of(AGE_MS, [a.group]).then(() => {
      isAnswered = true;
    });
    await turn();
    expect(isAnswered).toBe(false);
    a.answer();
    await next;
  });

  it('does not combine single-partition queries into a snapshot', async () => {
    await cluster.of(LINEARIZABLE, [a.group]);
    await cluster.of(LINEARIZABLE, [b.group]);
    cluster.newest = 20;
    expect(await cluster.of(AGE_MS)).toBe('20: a@10 b@6');
  });

  it('reuses the sequencer revision of another read once it is complete locally', async () => {
    cluster.newest = 20;
    const group = here({ ...a.group } as GroupHandle); // A third partition, read together with the first.
    await cluster.of(LINEARIZABLE, [a.group, group]);
    expect(cluster.asked).toBe(1);
    b.closed.told(1, 20);
    expect(await cluster.of(AGE_MS)).toBe('20: a@10 b@6');
    expect([cluster.asked, b.asked]).toEqual([1, 0]);
  });

  it('does not reuse the revision of a read of other partitions that had no sequencer', async () => {
    cluster.revisions.hasSequencer = false;
    a.leaderKnows = 10;
    const group = here({ ...a.group } as GroupHandle);
    await cluster.of(LINEARIZABLE, [a.group, group]);
    b.closed.told(1, 20);
    await cluster.of(AGE_MS);
    expect(b.asked).toBe(2);
  });

  it('returns a newer snapshot if it is complete', async () => {
    cluster.newest = 10;
    await cluster.of(AGE_MS);
    await a.put('a', 20);
    expect(await cluster.of(AGE_MS)).toBe('10: a@10 b@6');
    b.closed.told(1, 30);
    expect(await cluster.of(AGE_MS)).toBe('20: a@20 b@6');
    expect(cluster.asked).toBe(1);
  });

  it('refreshes once in the background, so that continuous reads never wait', async () => {
    await cluster.of(AGE_MS, [a.group]);
    a.isSlow = true;
    for (const ms of [200, 100, 50]) {
      cluster.nowMs += ms;
      await cluster.of(AGE_MS, [a.group]);
    }
    expect(a.asked).toBe(2);
    a.answer();
    await turn();
    cluster.nowMs += 300;
    await cluster.of(AGE_MS, [a.group]);
    expect(a.asked).toBe(3);
  });

  it('falls back to a linearizable read, and fails like one, if freshness cannot be proven', async () => {
    a.hasLeader = false;
    await expect(cluster.of(AGE_MS, [a.group])).rejects.toThrow('request timed out');
  });
});
