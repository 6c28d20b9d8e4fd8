/** Every kind of fault, with what it does. */
export const FAULTS = {
  isolate: 'one node is cut off from all others',
  isolateLeader: 'the leader is cut off from all others',
  halves: 'the nodes are cut into a majority and a minority',
  majorityRing: 'every node sees a majority, no two see the same',
  bridge: 'two halves that see each other only through one node',
  oneWay: 'what one node sends to another is lost; the other way works',
  delay: 'messages between nodes take up to a hundred times as long',
  reset: 'connections between nodes break, and what was under way is lost',
  duplicate: 'messages of consensus arrive twice',
  reorder: 'messages of consensus overtake each other',
  lateOutcomes: 'partitions hear late, or out of order, what became of transactions',
  clientsCut: 'some clients can not reach some nodes, or any',
  clientsDelay: 'messages between some clients and nodes, or their answers, take up to two seconds',
  drift: 'clocks run at different rates, within the bound that is promised',
  wildDrift: 'clocks run at rates far beyond the bound',
  clockJump: 'the wall clock jumps',
  freeze: 'a process stands still for seconds',
  freezeClient: 'a machine of clients stands still',
  block: 'the event loop of a node is blocked again and again',
  crash: 'a process dies, with what it had not synced',
  crashLeader: 'the process of the leader dies',
  crashSome: 'several processes die at once',
  crashAll: 'all processes die at once: a power failure',
  crashLoop: 'a process dies again and again, each time soon after it has started',
  crashBetweenWrites: 'a process dies, or the power of its machine fails, between writes to two of its stores',
  slowDisk: 'a disk is up to a thousand times slower',
  fullDisk: 'every write to a disk fails: it is full',
  failSync: 'an fsync fails',
  flipBit: 'a bit of a stored record flips',
  misdirect: 'a read of a disk returns another record',
  moveLeader: 'leadership is handed over on request',
  compact: 'history is compacted',
  replaceMember: 'a member is removed, and another one comes for it',
  loseMember: 'a process dies for good: its member is removed, and another one comes for it',
  extraMember: 'a member is added, as a voter or a learner, and removed again',
  moveReplica: 'a vote in a partition moves from one member to another',
  refactor: 'another number of members is to vote in each partition',
  reroute: 'routing rules are added and removed, and move the keys that are in the way',
  moveSlots: 'partitions are split and merged, and their keys move',
  settle: 'in a cluster that grows, the sequencer takes over from the first partition',
  emptyDisk: 'a member restarts with its usual flags on an empty disk, and is then replaced',
  emptyMajority: 'after the workloads, a majority restarts on empty disks; the data of the others must stay intact',
  replaceChain: 'the members are replaced one after another, up to three times each, dead or alive',
  maintain: 'defragmentations, compactions, snapshots, hashes and key rotations run at the same time',
  moveBoth: 'replicas of the partitions move while keys move between them',
} as const;

export type FaultKind = keyof typeof FAULTS;

/** One fault of a schedule. A plan is data: it can be printed, stored, shrunk and run again. */
export interface Fault {
  readonly kind: FaultKind;
  /** When it begins, in ms since the workloads began. */
  readonly atMs: number;
  /** How long it lasts; 0 for what happens at a moment. */
  readonly forMs: number;
  /** Decides everything else about it: whom it hits, how hard. */
  readonly seed: number;
}

/** Drawn apart, in a share of the plans: what came later changes no schedule that there was. */
export const LATER_FAULTS: readonly FaultKind[] = ['crashLoop', 'lateOutcomes'];

/** The same, in a larger share: every operation of several steps has to survive an end after each. */
export const WRITE_FAULTS: readonly FaultKind[] = ['crashBetweenWrites'];

/** The same, for clusters with several partitions. */
export const ROUTING_FAULTS: readonly FaultKind[] = ['reroute', 'moveSlots'];

/** The same, for clusters that grow: it happens once. */
export const GROWTH_FAULTS: readonly FaultKind[] = ['settle'];

/** Changes of the membership and of placement: drawn apart from the others, with the faults of a plan that has any. */
export const MEMBER_FAULTS: readonly FaultKind[] = [
  'replaceMember',
  'loseMember',
  'extraMember',
  'moveReplica',
  'refactor',
] satisfies MemberFault[];
export type MemberFault = 'replaceMember' | 'loseMember' | 'extraMember' | 'moveReplica' | 'refactor';

/** Drawn only by the `operations` profile, so that other seeds keep their schedules. */
export const OPERATION_FAULTS: readonly FaultKind[] = [
  'emptyDisk',
  'emptyMajority',
  'replaceChain',
  'maintain',
  'moveBoth',
];

/** Counted beside the faults: the voters of a partition changed between the start and the end of one of its key moves. */
export const REPLICA_MOVED_WITH_KEYS = 'replicaMovedDuringKeyMove';

/** Counted beside the faults: `emptyDisk` empties no disk while some quorum needs the member. */
export const STARTED_ON_EMPTY_DISK = 'startedOnEmptyDisk';
