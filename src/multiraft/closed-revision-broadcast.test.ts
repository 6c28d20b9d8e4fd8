import { beforeEach, describe, expect, it } from 'vitest';
import { errors } from '../errors.js';
import { RoutingRecord } from '../mvcc/tables/routing-record.js';
import { StandbyTable } from '../mvcc/tables/standby-table.js';
import type { NodeId, RaftCore } from '../raft/raft-types.js';
import { ClosedRevisionBroadcast } from './closed-revision-broadcast.js';
import type { Leadership } from './group-handle.js';
import { GroupReads } from './replica/read.js';
import type { RevisionAssigner } from './replica/revision-assigner.js';
import { SeenRevision } from './seen-revision.js';
import type { Peer, PeerResponseFn } from './transport/peer.js';

const IDS: readonly NodeId[] = [1n, 2n, 3n];
const CONF = { voters: IDS, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const BEATS = 6;
const NOTHING = Buffer.alloc(0);

/** A replica without Raft. The test sets the leader and the term. */
class Replica {
  readonly store = {
    revision: 1,
    appliedIndex: 0,
    appliedTerm: 1,
    confState: CONF,
    routing: new RoutingRecord(),
    standby: new StandbyTable(),
  };
  readonly raft = { term: 1, role: 'follower', leaderReady: false, lastIndex: 0 };
  readonly reads: GroupReads;
  /** Listeners for the append of the pending revision request; undefined if no request is pending. */
  settleListeners: ((index: number) => void)[] | undefined;

  readonly id: number;

  constructor(id: number, seen: SeenRevision) {
    this.id = id;
    const assigner: Pick<RevisionAssigner, 'whenSettled'> = {
      whenSettled: (fn) => this.settleListeners !== undefined && this.settleListeners.push(fn) > 0,
    };
    this.reads = new GroupReads({
      group: id,
      raft: this.raft as unknown as RaftCore,
      assigner: assigner as RevisionAssigner,
      seen,
      openWork: () => undefined,
      leader: { followed: undefined },
      store: this.store,
      now: () => 0,
      schedule: () => {},
      scheduleOutput: () => {},
      retryLater: () => {},
    });
  }

  get leadership(): Leadership {
    const { term, role } = this.raft;
    return { term, leader: 0n, isLeader: role === 'leader', ready: role === 'leader' };
  }

  write(index: number, revision: number): void {
    this.raft.lastIndex = index;
    this.apply(index, revision);
  }

  apply(index: number, revision: number): void {
    Object.assign(this.store, { appliedIndex: index, revision });
    this.reads.applied(index, 1);
  }
}

class Node {
  readonly seen = new SeenRevision();
  readonly groups = [1, 2, 3].map((id) => new Replica(id, this.seen));
  readonly notices: ClosedRevisionBroadcast;

  constructor(self: NodeId, world: World) {
    const peers = IDS.filter((id) => id !== self).map((id) => ({
      id,
      get up() {
        return !world.isCut(self, id);
      },
      get upSinceMs() {
        return world.sinceMs;
      },
      call: (_group: number, _method: number, _term: number, body: Uint8Array, respond: PeerResponseFn) =>
        world.send(self, id, body, respond),
    }));
    this.notices = new ClosedRevisionBroadcast({ self, seen: this.seen, groups: this.groups, peers });
  }

  group(id: number): Replica {
    return this.groups[id - 1] as Replica;
  }

  get resolved(): number[] {
    return this.groups.map(({ reads }) => reads.closed.revision);
  }
}

class World {
  readonly nodes: Node[] = IDS.map((id) => new Node(id, this));
  readonly cut = new Set<NodeId>();
  /** The time at which all streams were established. */
  sinceMs = 1;
  messages = 0;
  #onTheWay: (() => void)[] = [];

  node(id: NodeId): Node {
    return this.nodes[Number(id) - 1] as Node;
  }

  isCut = (a: NodeId, b: NodeId): boolean => this.cut.has(a) || this.cut.has(b);

  send(from: NodeId, to: NodeId, body: Uint8Array, respond: PeerResponseFn): void {
    this.messages++;
    this.#onTheWay.push(() => {
      if (this.isCut(from, to)) return respond(errors.connectionLost(), NOTHING);
      this.node(to).notices.serve(from, body, (_error, notified = NOTHING) =>
        this.#onTheWay.push(() => respond(undefined, notified)),
      );
    });
  }

  deliver(): void {
    for (const arrive of this.#onTheWay.splice(0)) arrive();
  }

  beats(count = BEATS): void {
    for (let i = 0; i < count; i++) {
      for (const node of this.nodes) node.notices.beat();
      for (let turn = 0; turn < 4; turn++) this.deliver();
    }
  }

  lead(group: number, leader: NodeId, term: number, notified: readonly NodeId[] = IDS): void {
    for (const id of notified) {
      const isLeader = id === leader;
      Object.assign(this.node(id).group(group).raft, { term, role: isLeader ? 'leader' : 'follower' });
      this.node(id).group(group).raft.leaderReady = isLeader;
    }
  }

  /** Applies a write to a group on every node. */
  write(group: number, index: number, revision: number): void {
    for (const node of this.nodes) {
      node.group(group).write(index, revision);
      node.seen.learn(revision);
    }
  }
}

let world: World;

beforeEach(() => {
  world = new World();
  for (const group of [1, 2, 3]) world.lead(group, BigInt(group), 1);
});

describe('closed-revision broadcast', () => {
  it('D4: advances every partition on every node to the newest write, then sends nothing', () => {
    world.write(1, 1, 100);
    world.beats();
    expect(world.nodes.map(({ resolved }) => resolved)).toEqual(Array(3).fill([100, 100, 100]));
    const { messages } = world;
    world.beats(50);
    expect(world.messages).toBe(messages);
  });

  it('notifies only a few nodes per heartbeat, and rotates through all of them', () => {
    const notified: NodeId[] = [];
    const peers = [2n, 3n, 4n, 5n, 6n, 7n, 8n].map((id) => ({
      id,
      up: true,
      upSinceMs: 1,
      call: () => notified.push(id),
    }));
    const seen = new SeenRevision();
    seen.learn(100);
    const notices = new ClosedRevisionBroadcast({ self: 1n, seen, groups: [], peers });
    notices.beat();
    expect(notified).toHaveLength(3);
    notices.beat();
    expect(new Set(notified).size).toBe(7);
  });

  it('does not wait for the delayed response of an idle node, and repeats nothing', () => {
    const responses: (() => void)[] = [];
    const call = (...[, , , , respond]: Parameters<Peer['call']>): void =>
      void responses.push(() => respond(undefined, NOTHING));
    const seen = new SeenRevision();
    const notices = new ClosedRevisionBroadcast({
      self: 1n,
      seen,
      groups: [],
      peers: [{ id: 2n, up: true, upSinceMs: 1, call }],
    });
    const announce = (revision: number): number => {
      seen.learn(revision);
      notices.beat();
      return responses.length;
    };
    expect([announce(100), announce(100), announce(200), announce(300)]).toEqual([1, 1, 2, 2]);
    responses[0]?.();
    expect([announce(300), announce(300)]).toEqual([3, 3]);
  });

  it('spreads revisions that other nodes have not seen', () => {
    world.node(2n).seen.learn(100);
    world.beats();
    expect(world.nodes.map(({ resolved }) => resolved)).toEqual(Array(3).fill([100, 100, 100]));
  });

  it('B4.3: declares no revision complete without responses from a quorum', () => {
    world.cut.add(1n);
    world.node(1n).seen.learn(100);
    world.beats();
    expect(world.node(1n).resolved).toEqual([1, 1, 1]);
    world.cut.clear();
    world.beats();
    expect(world.node(1n).resolved).toEqual([100, 100, 100]);
  });

  it('B4.3: declares no revision complete in a term that the other voters have left', () => {
    world.lead(1, 2n, 2, [2n, 3n]);
    world.cut.add(2n);
    world.node(1n).seen.learn(100);
    world.beats();
    expect(world.node(1n).resolved[0]).toBe(1);
    expect(world.node(3n).resolved[0]).toBe(1);
  });

  it('B4.3: ignores the response to an earlier confirmation request', () => {
    const [old, next] = [world.node(1n), world.node(2n)];
    old.seen.learn(100);
    old.notices.beat();
    world.deliver(); // Both peers confirm; their responses are in flight.
    old.group(1).raft.term = 3; // Deposed, and elected again.
    old.notices.beat(); // Abandons the attempt of term 1.
    old.seen.learn(200);
    old.notices.beat(); // Starts confirming, in term 3, that no more writes come at or below revision 200.
    world.deliver();
    expect(old.resolved[0]).toBe(1);
    next.group(1).raft.term = 3;
    world.beats();
    expect(old.resolved[0]).toBe(200);
  });

  it('B4.2b: waits for revisions that are in flight to the leader', () => {
    const leader = world.node(1n).group(1);
    leader.settleListeners = [];
    world.node(1n).seen.learn(100);
    world.beats();
    expect(world.node(3n).resolved).toEqual([1, 100, 100]);
    const { settleListeners } = leader;
    leader.settleListeners = undefined;
    leader.write(7, 90);
    for (const settled of settleListeners) settled(7);
    world.beats();
    expect(world.node(3n).resolved[0]).toBe(1); // D1: node 3 has not applied index 7.
    world.node(3n).group(1).apply(7, 90);
    expect(world.node(3n).resolved[0]).toBe(100);
  });

  it('resends closed revisions to a restarted node', () => {
    world.lead(3, 2n, 2);
    world.node(1n).seen.learn(100);
    world.beats();
    world.nodes[2] = new Node(3n, world);
    world.sinceMs++;
    world.beats();
    expect(world.node(3n).resolved).toEqual([100, 100, 100]);
  });

  it('closes again in a new term, even on the same node, because entries of the old term may never commit', () => {
    world.node(1n).group(1).raft.lastIndex = 7;
    world.node(1n).seen.learn(100);
    world.beats();
    expect(world.node(3n).resolved[0]).toBe(1);
    world.lead(1, 2n, 2);
    world.node(2n).group(1).settleListeners = []; // Node 2 declares no revision complete during its term.
    world.beats(1);
    world.lead(1, 1n, 3);
    world.node(1n).group(1).raft.lastIndex = 0;
    world.beats();
    expect(world.node(3n).resolved[0]).toBe(100);
  });

  it('rejects a malformed notice', () => {
    const serve = (body: Uint8Array) => world.node(1n).notices.serve(2n, body, () => {});
    expect(() => serve(Buffer.from([0x12, 0x01, 0x07]))).toThrow('malformed list of closed revisions');
  });
});
