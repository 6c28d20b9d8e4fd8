/** All fault kinds, with their descriptions. */
export const FAULTS = {
  isolate: 'one node is cut off from all others',
  isolateLeader: 'the leader is cut off from all others',
  halves: 'the network is split into a majority and a minority',
  majorityRing: 'every node reaches a majority, but no two reach the same one',
  bridge: 'two halves are connected only through one node',
  oneWay: 'messages between nodes are lost in one direction only',
  delay: 'messages between nodes take up to a hundred times as long',
  reset: 'connections between nodes break, and data in flight is lost',
  repeatedResets: 'connections between nodes break up to a hundred times a second',
  narrowLinks: 'links between nodes have little bandwidth, and up to 50 ms of delay',
  stalls: 'links between nodes repeatedly hold up their data for up to four seconds',
  cutLink: 'two nodes cannot reach each other, but both reach all others',
  blackhole: 'existing connections between nodes drop everything, and new ones work',
  oneSidedDials: 'connections between nodes break, and only one side can open new ones',
  duplicate: 'consensus messages arrive twice',
  reorder: 'consensus messages arrive out of order',
  lateOutcomes: 'transaction outcomes reach partitions late or out of order',
  clientsCut: 'some clients cannot reach some or all nodes',
  clientsDelay: 'requests or responses between some clients and nodes take up to two seconds',
  drift: 'clocks run at different rates, within the supported bound',
  wildDrift: 'clocks run at rates far beyond the bound',
  clockJump: 'the wall clock jumps',
  clockStep: 'the wall clocks of some or all members step forward or back by up to half a year, and are corrected',
  freeze: 'a process is paused for seconds',
  longPause: 'a process is paused until its authorization lease has expired',
  flapping: 'a member is repeatedly cut off, paused or killed, and returns in between',
  freezeClient: 'a client machine is paused',
  block: 'the event loop of a node is blocked repeatedly',
  slowLoop: 'every event-loop tick of a node takes up to half a second',
  crash: 'a process crashes and loses its unsynced writes',
  crashLeader: 'the leader crashes',
  crashSome: 'several processes crash at once',
  crashAll: 'all processes crash at once: a power failure',
  crashLoop: 'a process crashes repeatedly, each time soon after it starts',
  crashBetweenWrites: 'a process crashes, or its machine loses power, between writes to two of its stores',
  slowDisk: 'a disk is up to a thousand times slower',
  slowSyncs: 'every sync of a disk takes up to 2.5 seconds',
  fullDisk: 'every write to a disk fails with an error that stops the member',
  hungDisk: 'writes to the log, the state or both do not complete',
  diskFills: 'a disk is full; once the member has used up its reserve, its writes wait or fail with ENOSPC',
  failSync: 'an fsync fails',
  ioErrors: 'reads, writes or syncs fail for a while on one member or on all; a supervisor restarts those that exit',
  flipBit: 'a bit of a stored record flips',
  misdirect: 'a disk read returns the wrong record',
  moveLeader: 'leadership is transferred on request',
  compact: 'history is compacted',
  changePassword: "with authentication, the workloads' password changes; their clients get it earlier or later",
  replaceMember: 'a member is removed and replaced',
  loseMember: 'a process crashes permanently; its member is removed and replaced',
  extraMember: 'a member is added, as a voter or a learner, and removed again',
  moveReplica: 'a voting replica of a partition moves from one member to another',
  refactor: 'the replication factor changes',
  reroute: 'routing rules are added and removed, and the affected keys move',
  moveSlots: 'partitions are split and merged, and their keys move',
  settle: 'in a cluster that grows, the sequencer takes over from the first partition',
  emptyDisk: 'a member restarts with its usual flags on an empty disk, and is then replaced',
  emptyMajority: 'after the workloads, a majority restarts on empty disks; the data of the others must stay intact',
  replaceChain: 'the members are replaced one after another, up to three times each, dead or alive',
  maintain: 'defragmentations, compactions, snapshots, hashes and key rotations run at the same time',
  moveBoth: 'replicas of the partitions move while keys move between them',
  rollBackVolume: 'a member restarts on an older snapshot of its volume; it catches up, stops or replaces itself',
  cloneVolume: "a node with another name and address starts on a clone of a member's volume, and must refuse to run",
  loseVolume: 'with automatic membership, a member restarts on an empty volume and replaces itself',
  rescale: 'with automatic membership, the cluster size changes; nodes join, or get SIGTERM and leave',
  emptyQuorum:
    'with automatic membership, after the workloads, a majority runs on empty volumes and must found nothing',
} as const;

export type FaultKind = keyof typeof FAULTS;

/** One fault of a schedule. A plan is data: it can be printed, stored, shrunk and run again. */
export interface Fault {
  readonly kind: FaultKind;
  /** Start time, in ms since the workloads started. */
  readonly atMs: number;
  /** Duration; 0 for an instantaneous fault. */
  readonly forMs: number;
  /** Determines all other details of the fault, such as its target and severity. */
  readonly seed: number;
}

/** Drawn from a separate random stream in some plans, so that existing seeds keep their schedules. */
export const LATER_FAULTS: readonly FaultKind[] = ['crashLoop', 'lateOutcomes'];

/**
 * Crashes between two disk writes, which every multi-step operation must survive. Chosen with their own random stream,
 * in more plans than other faults.
 */
export const WRITE_FAULTS: readonly FaultKind[] = ['crashBetweenWrites'];

/**
 * Faults for clusters with several partitions. Chosen with their own random stream, so other faults of a seed stay the
 * same.
 */
export const ROUTING_FAULTS: readonly FaultKind[] = ['reroute', 'moveSlots'];

/** Drawn only by the `clocks` feature, so that other plans keep their schedules. */
export const CLOCK_FAULTS: readonly FaultKind[] = ['clockStep'];

/** Drawn only by the `disks` feature. A plan with one of these ends with the liveness check of leases. */
export const DISK_FAULTS: readonly FaultKind[] = ['hungDisk', 'diskFills'] satisfies DiskFault[];
export type DiskFault = 'hungDisk' | 'diskFills';

const PARTIAL = [
  'repeatedResets',
  'narrowLinks',
  'stalls',
  'cutLink',
  'blackhole',
  'oneSidedDials',
  'slowLoop',
  'slowSyncs',
] as const;
/** Drawn only by the `partial` feature. */
export const PARTIAL_FAULTS: readonly FaultKind[] = PARTIAL;
export type PartialFault = (typeof PARTIAL)[number];

/** Drawn only by search worlds, so that other plans keep their schedules. */
export const TRANSIENT_FAULTS: readonly FaultKind[] = ['ioErrors', 'longPause', 'flapping'];

/** Drawn only for the workloads of the recipes, with authentication. */
export const CREDENTIAL_FAULTS: readonly FaultKind[] = ['changePassword'];

/** Drawn only by the `volumes` feature. */
export const VOLUME_FAULTS: readonly FaultKind[] = ['rollBackVolume', 'cloneVolume'];

/** Faults for clusters that start with one partition and grow. Chosen once per run, with their own random stream. */
export const GROWTH_FAULTS: readonly FaultKind[] = ['settle'];

/**
 * Membership and replica placement changes. Chosen with their own random stream, and added to the other faults in some
 * plans.
 */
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

/**
 * A plan with one of these runs its nodes with automatic membership, and disturbs the founding of the cluster too. Drawn
 * only by the `join` feature and the `recipes` profile.
 */
export const JOIN_FAULTS: readonly FaultKind[] = ['loseVolume', 'rescale', 'emptyQuorum'];

/** Faults in which an operator changes the membership, or that rely on --initial-cluster. */
export const MANUAL_FAULTS: readonly FaultKind[] = [
  'replaceMember',
  'loseMember',
  'extraMember',
  'refactor',
  'emptyDisk',
  'emptyMajority',
  'replaceChain',
];

/** An event listed in the fault statistics: a partition's voters changed while keys were migrating to or from it. */
export const REPLICA_MOVED_WITH_KEYS = 'replicaMovedDuringKeyMove';

/**
 * An event listed in the fault statistics: a member really started on an empty disk. The `emptyDisk` fault skips a
 * member that some quorum needs.
 */
export const STARTED_ON_EMPTY_DISK = 'startedOnEmptyDisk';
