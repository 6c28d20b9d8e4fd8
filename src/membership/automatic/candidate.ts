// A node that belongs to no cluster. It queries its seeds in rounds, until a cluster admits it or it founds one together
// with other empty nodes. The protocol and its invariant are in docs/design/membership.md.

import {
  type FoundingProposal,
  Frame,
  type JoinCandidate,
  type JoinMember,
  type JoinRequest,
  type JoinResponse,
  type JoinResponseInit,
  type PeerMember,
} from '../../../proto/gen/peer.js';
import { addressOf, type NodeConfig } from '../../config.js';
import { ConfigError } from '../../errors.js';
import { decodeOrEmpty, queryStanding } from '../../multiraft/transport/member-query.js';
import { refuseOldCluster } from '../../multiraft/transport/old-peers.js';
import type { Link, Listener, Runtime } from '../../runtime/ports.js';
import { AGAIN, retry } from '../../runtime/retry.js';
import {
  addressesOf,
  type ClusterKey,
  FAILURES,
  isSameCluster,
  JoinChannel,
  type JoinFailure,
  JoinStatus,
} from './channel.js';
import { chooseFounders } from './founders.js';
import { expectedFounders, isSurplus, type JoinSettings } from './settings.js';

/** What a candidate keeps on disk. */
export interface CandidateRecord {
  readonly memberId: bigint;
  /** The URLs under which other nodes know that ID. A node with other URLs, such as a copy of this one, draws another. */
  readonly peerUrls: readonly string[];
  /** Invariant: while it is set, the node promises no other proposal and enters no other cluster. */
  readonly promise?: FoundingProposal | undefined;
  /** The node has seen a member with its peer URL in the cluster, so it does not make the cluster larger. */
  readonly replaces?: boolean;
}

export type FormerMember = ClusterKey & Pick<JoinMember, 'memberId'>;

/** The node's place in a cluster. */
export interface ClusterPlace extends Pick<JoinMember, 'clusterId' | 'memberId' | 'partitions' | 'grows' | 'members'> {
  /** False for a founder, whose `members` are the founders. */
  readonly joined: boolean;
}

export interface CandidateOptions {
  readonly config: Pick<
    NodeConfig,
    'name' | 'listenPeerUrls' | 'advertisePeerUrls' | 'electionMs' | 'partitions' | 'forceNewCluster'
  >;
  readonly settings: JoinSettings;
  readonly runtime: Runtime;
  /** The partitions of a cluster that this node founds as the coordinator. */
  readonly layout: Pick<ClusterPlace, 'partitions' | 'grows'>;
  readonly record: CandidateRecord | undefined;
  readonly save: (record: CandidateRecord) => Promise<void>;
  /** The removed member whose data this node still has. The node joins only that member's cluster, and founds none. */
  readonly former?: FormerMember | undefined;
  readonly isStopped: () => boolean;
}

/** Election timeouts before founding. An existing cluster contacts its disconnected members every two. */
const QUIET_TIMEOUTS = 3;
/** Election timeouts for which an address is still queried after it was last mentioned. */
const FORGET_TIMEOUTS = 10;
const ROUNDS_PER_TIMEOUT = 2;
const ADDRESSES_MAX = 256;
const FIRST_FRAME_TIMEOUT_MS = 5_000;
const REPEATED_LOG_MS = 30_000;

const KNOWS_CLUSTER =
  'a cluster exists, but none of its members responds: check that they run and are not overloaded, and check --join. Only if every member has lost its data, restart all members with empty data directories';

const NOTHING_TO_RECOVER =
  'this node has no data to recover, so it bootstraps no cluster: give --force-new-cluster to a member that has data (recoverFrom in the Helm chart), or remove the flag to bootstrap an empty cluster';

type Round = ReadonlyMap<string, JoinResponse | JoinFailure>;

const hex = (id: bigint): string => id.toString(16);
const idsOf = (members: readonly { readonly memberId: bigint }[]): string => members.map((m) => m.memberId).join();
const responsesOf = (round: Round): JoinResponse[] => [...round.values()].filter((r) => typeof r !== 'string');

/** Only the leader gives a reason why a candidate is not admitted. */
const addressWithReason = (round: Round): string | undefined =>
  [...round].find(([, r]) => typeof r !== 'string' && (r.member?.reason ?? '') !== '')?.[0];

const withDetail = (reason: string, detail: string | undefined): string =>
  detail === undefined ? reason : `${reason} (${detail})`;

function firstFailure(round: Round): string | undefined {
  const failures = [...round].flatMap(([address, r]) => (typeof r === 'string' ? [{ address, failure: r }] : []));
  const first = failures.find(({ failure }) => failure !== 'silent') ?? failures[0];
  return first && `${first.address} ${FAILURES[first.failure]}`;
}

export class Candidate {
  readonly #options: CandidateOptions;
  readonly #channel: JoinChannel;
  readonly #startedMs: number;
  #record: CandidateRecord;
  #durable: CandidateRecord | undefined;
  /** The latest write of the record. After a failure it stays rejected. */
  #saving: Promise<void> = Promise.resolve();
  /** The proposal that this node coordinates. Invariant: never set together with a promise, and never resumed. */
  #proposal: FoundingProposal | undefined;
  /** Once true, this process neither proposes nor promises. */
  #knowsCluster: boolean;
  /** Whether every address responded as empty in the latest round. */
  #mayPromise = false;
  /** The cluster that this node asks to join. */
  #wanted = 0n;
  /** The cluster whose version this node has found to be supported. Invariant: it asks to join no other. */
  #supported = 0n;
  /** Addresses besides the seeds, with the time when each was last mentioned. */
  readonly #learned = new Map<string, number>();
  #neighbourUrls: string[] = [];
  /** The address of the leader that told this node to wait in the latest round. */
  #leaderAddress: string | undefined;
  #reason = '';
  #loggedMs = 0;

  constructor(options: CandidateOptions) {
    const { config, runtime, settings, former } = options;
    const record = options.record?.peerUrls.join() === config.advertisePeerUrls.join() ? options.record : undefined;
    this.#options = options;
    this.#channel = new JoinChannel(runtime, settings.tokens);
    this.#startedMs = this.#now();
    this.#record = record ?? this.#newRecord();
    this.#durable = record;
    this.#knowsCluster = former !== undefined;
  }

  /**
   * Resolves to undefined if the node is stopped first. For the coordinator, the cluster exists only once the caller has
   * stored the entry. Rejects with ConfigError if a port is in use, or the cluster has other partitions or is too old.
   */
  async run(): Promise<ClusterPlace | undefined> {
    const { config, runtime, isStopped } = this.#options;
    if (this.#durable === undefined) this.#store(this.#record);
    await this.#saving;
    const listeners: Listener[] = [];
    try {
      for (const url of config.listenPeerUrls)
        listeners.push(await runtime.network.listen(addressOf(url), (link) => this.#accept(link)));
      const attempt = async (): Promise<ClusterPlace | typeof AGAIN> => {
        await this.#saving;
        const outcome = await this.#round();
        if (typeof outcome !== 'string') return outcome;
        this.#report(outcome);
        return AGAIN;
      };
      const policy = { pauseMs: config.electionMs / ROUNDS_PER_TIMEOUT, retries: () => false };
      return await retry(runtime, policy, attempt, { until: isStopped });
    } finally {
      this.#mayPromise = false;
      await Promise.all(listeners.map((listener) => listener.close()));
      await this.#saving;
    }
  }

  // ---- requests of this node ----

  /** Resolves to the node's entry, or to the reason why it has none yet. */
  async #round(): Promise<ClusterPlace | string> {
    const { config, settings } = this.#options;
    const { promise } = this.#record;
    const size = settings.size?.();
    if (isSurplus(config.name, size) && promise === undefined) {
      this.#mayPromise = false;
      this.#proposal = undefined;
      this.#wanted = 0n;
      return `the cluster size is ${size}, which leaves no place for ${config.name}: raise it in --cluster-size-file, or stop this node`;
    }
    // Before the lookup, which may take longer than an address is remembered.
    this.#forgetAddresses();
    const seeds = await settings.seeds();
    this.#learn(promise?.members[0]?.peerUrls ?? []);
    const round = await this.#query(seeds.addresses);
    this.#absorb(round);
    // Only a request that was sent after the promise can show that its proposal was abandoned.
    if (promise !== undefined && isAbandoned(promise, round)) this.#store({ ...this.#record, promise: undefined });
    const members = responsesOf(round).flatMap(({ member }) => member ?? []);
    this.#mayPromise = false;
    this.#wanted = 0n;
    const proposal = this.#proposal;
    this.#proposal = undefined;
    if (members.length > 0) return this.#join(members, round);
    const obstacle = seeds.problem ?? firstFailure(round);
    // A node that responds unusably may be a running member, so do not suggest that the cluster is lost.
    if ([...round.values()].some((r) => typeof r === 'string' && r !== 'silent')) return firstFailure(round) ?? '';
    if (config.forceNewCluster === true) return NOTHING_TO_RECOVER;
    // What other nodes have seen is not remembered, or it would outlive a restart of all of them, one at a time.
    if (this.#knowsCluster || responsesOf(round).some((r) => r.knowsCluster))
      return withDetail(KNOWS_CLUSTER, obstacle);
    return obstacle ?? this.#found(round, seeds.addresses, proposal);
  }

  /**
   * Queries all addresses, or only the leader for as long as it tells this node to wait. Each query opens a connection, so
   * N waiting nodes would otherwise cause N² TLS handshakes in every round.
   */
  async #query(seeds: readonly string[]): Promise<Round> {
    const request = { candidate: this.#self(), proposal: this.#proposal };
    const query = async (address: string) => [address, await this.#channel.request(address, request)] as const;
    if (this.#leaderAddress !== undefined && this.#record.promise === undefined) {
      const round: Round = new Map([await query(this.#leaderAddress)]);
      if (addressWithReason(round) !== undefined) return round;
    }
    const round: Round = new Map(await Promise.all(this.#targets(seeds).map(query)));
    this.#leaderAddress = addressWithReason(round);
    return round;
  }

  #forgetAddresses(): void {
    const oldestMs = this.#now() - FORGET_TIMEOUTS * this.#options.config.electionMs;
    for (const [address, atMs] of this.#learned) if (atMs < oldestMs) this.#learned.delete(address);
  }

  #targets(seeds: readonly string[]): string[] {
    return [...new Set([...seeds, ...this.#learned.keys()])];
  }

  #learn(urls: readonly string[]): void {
    const own = addressesOf(this.#options.config.advertisePeerUrls);
    // One URL of each node is enough, and its others may belong to networks that this node cannot reach.
    const [address] = addressesOf(urls);
    if (address === undefined || own.includes(address)) return;
    if (this.#learned.size < ADDRESSES_MAX || this.#learned.has(address)) this.#learned.set(address, this.#now());
  }

  #absorb(round: Round): void {
    const responses = responsesOf(round);
    for (const { candidate, peerUrls, member } of responses) {
      this.#learn(candidate?.peerUrls ?? []);
      for (const url of peerUrls) this.#learn([url]);
      for (const other of member?.members ?? []) this.#learn(other.peerUrls);
    }
    this.#neighbourUrls = [...new Set(responses.flatMap(({ candidate }) => candidate?.peerUrls[0] ?? []))];
    if ([...round.values()].includes('unmanaged') || responses.some((r) => r.member !== undefined))
      this.#knowsCluster = true;
  }

  async #join(members: readonly JoinMember[], round: Round): Promise<ClusterPlace | string> {
    const { config, former, settings } = this.#options;
    const { memberId, promise } = this.#record;
    const first = members.find((m) => m.incarnationId !== 0n) ?? (members[0] as JoinMember);
    const { clusterId, partitions, grows } = first;
    const other = members.find((m) => !isSameCluster(m, first));
    if (other !== undefined)
      return `members ${hex(first.memberId)} and ${hex(other.memberId)} belong to different clusters: stop one of the clusters, or correct --join`;
    if (former !== undefined && !isSameCluster(former, first))
      return `the data directory belongs to another cluster than the one at --join: empty it to join cluster ${hex(clusterId)}`;
    if (promise !== undefined && promise.clusterId !== clusterId)
      return `this node agreed to bootstrap another cluster with ${promise.members[0]?.peerUrls[0]}, which does not respond: start that node, or empty this data directory`;
    if (config.partitions !== 0 && (grows || config.partitions !== partitions)) {
      throw new ConfigError(
        `the cluster has ${grows ? 'automatic partitioning' : `${partitions} partitions`}, which cannot be changed: start this node without --partitions ${config.partitions}`,
      );
    }
    const withStatus = (status: number): JoinMember | undefined => members.find((m) => m.status === status);
    if (withStatus(JoinStatus.spent) !== undefined) {
      this.#store({ ...this.#newRecord(), replaces: true });
      return 'the cluster has removed the member ID of this node; retrying with a new ID';
    }
    const found = withStatus(JoinStatus.founder) ?? withStatus(JoinStatus.admitted);
    if (found !== undefined)
      return {
        clusterId,
        memberId,
        partitions,
        grows,
        members: found.members,
        joined: found.status !== JoinStatus.founder,
      };
    const urls = members.flatMap((m) => m.members.flatMap(({ peerUrls }) => peerUrls));
    if (this.#record.replaces !== true && urls.some((url) => config.advertisePeerUrls.includes(url)))
      this.#store({ ...this.#record, replaces: true });
    if (this.#supported !== clusterId) await this.#checkVersion(clusterId, round);
    if (this.#supported !== clusterId) return `waiting for a member of cluster ${hex(clusterId)} to report its version`;
    if (!isSurplus(config.name, settings.size?.())) this.#wanted = clusterId;
    const waiting = members.some(({ hasLeader }) => hasLeader)
      ? `waiting for the leader of cluster ${hex(clusterId)} to add this node`
      : `waiting for the leader of cluster ${hex(clusterId)}, which needs a quorum of members with data: start them, or, if their data is lost, recover one that has data with --force-new-cluster (recoverFrom in the Helm chart)`;
    return members.find((m) => m.reason !== '')?.reason ?? withDetail(waiting, firstFailure(round));
  }

  /**
   * Rejects with ConfigError if the cluster is too old. Its leader would admit this node all the same, and keep a learner
   * that cannot run, with a directory that the old release refuses. A join response has no version, so this takes a query.
   */
  async #checkVersion(clusterId: bigint, round: Round): Promise<void> {
    const addresses = [...round].flatMap(([address, r]) => (typeof r !== 'string' && r.member ? [address] : []));
    const asker = { clusterId, memberId: this.#record.memberId };
    const responses = await queryStanding(this.#options.runtime, addresses, asker);
    refuseOldCluster(responses);
    if (responses.length > 0) this.#supported = clusterId;
  }

  /** Every address of the round has responded as empty. `proposal` is what this node proposed in that round. */
  #found(round: Round, seeds: readonly string[], proposal: FoundingProposal | undefined): ClusterPlace | string {
    const { config, settings, layout } = this.#options;
    const self = this.#self();
    if (self.expected === 0)
      return 'found no cluster to join: check --join, or set --bootstrap-expect to bootstrap a new one';
    if (this.#targets(seeds).some((address) => !round.has(address))) return 'contacting more nodes';
    const responses = responsesOf(round);
    const candidates = new Map([...responses.flatMap((r) => r.candidate ?? []), self].map((c) => [c.memberId, c]));
    const founders = chooseFounders([...candidates.values()], settings.size !== undefined);
    if (typeof founders === 'string') return founders;
    if (this.#now() - this.#startedMs < QUIET_TIMEOUTS * config.electionMs) return 'listening for an existing cluster';
    this.#mayPromise = true;
    if (founders[0] !== self || this.#record.promise !== undefined) return 'waiting for the other initial members';
    const members: PeerMember[] = founders.map(({ memberId, peerUrls }) => ({ memberId, peerUrls }));
    const isCurrent = proposal !== undefined && idsOf(proposal.members) === idsOf(members);
    const clusterId = isCurrent ? proposal.clusterId : this.#randomId();
    this.#proposal = { clusterId, members };
    const hasPromised = ({ memberId }: PeerMember): boolean =>
      responses.some((r) => r.candidate?.memberId === memberId && r.proposal?.clusterId === clusterId);
    // Rule M16: every founder must have promised, not only a majority.
    if (!members.slice(1).every(hasPromised)) return 'waiting for the other initial members';
    return { clusterId, memberId: self.memberId, ...layout, members, joined: false };
  }

  // ---- requests of other nodes ----

  #accept(link: Link): void {
    const timer = this.#options.runtime.timers.after(FIRST_FRAME_TIMEOUT_MS, () => link.close());
    link.onClose(() => timer.cancel());
    link.onFrame((bytes) => {
      const { query, hello } = decodeOrEmpty(bytes);
      if (query?.join !== undefined)
        link.send(Frame.encode({ answer: this.#channel.respond(query.join, (request) => this.#handle(request)) }));
      // A cluster counts this address as one of its members. A promised cluster does so before this node has entered it.
      const clusterId = hello?.clusterId ?? query?.clusterId ?? 0n;
      if (clusterId !== 0n && clusterId !== this.#record.promise?.clusterId) this.#knowsCluster = true;
      link.close();
    });
  }

  #handle({ candidate, proposal }: JoinRequest): JoinResponseInit {
    const { memberId, promise } = this.#record;
    this.#learn(candidate?.peerUrls ?? []);
    const isFree = this.#mayPromise && !this.#knowsCluster && promise === undefined && this.#proposal === undefined;
    if (isFree && proposal?.members.slice(1).some((m) => m.memberId === memberId))
      this.#store({ ...this.#record, promise: proposal });
    return {
      candidate: this.#self(),
      proposal: this.#proposal ?? (this.#durable === this.#record ? this.#record.promise : undefined),
      knowsCluster: this.#knowsCluster,
      peerUrls: this.#neighbourUrls,
    };
  }

  #self(): JoinCandidate {
    const { config, settings, former } = this.#options;
    return {
      memberId: this.#record.memberId,
      removed: former?.memberId ?? 0n,
      name: config.name,
      peerUrls: [...config.advertisePeerUrls],
      expected: config.forceNewCluster === true ? 0 : expectedFounders(settings),
      replaces: this.#record.replaces === true,
      clusterId: this.#wanted,
    };
  }

  #store(record: CandidateRecord): void {
    this.#record = record;
    this.#saving = this.#saving.then(async () => {
      await this.#options.save(record);
      this.#durable = record;
    });
    // `run` reports the failure.
    this.#saving.catch(() => {});
  }

  #report(reason: string): void {
    if (reason === this.#reason && this.#now() - this.#loggedMs < REPEATED_LOG_MS) return;
    const level = reason === this.#reason ? 'warn' : 'info';
    this.#reason = reason;
    this.#loggedMs = this.#now();
    this.#options.runtime.logger[level]({ reason }, 'waiting to join a cluster');
  }

  #newRecord(): CandidateRecord {
    return { memberId: this.#randomId(), peerUrls: this.#options.config.advertisePeerUrls };
  }

  #randomId(): bigint {
    return this.#options.runtime.random.uint64() || 1n;
  }

  #now(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

/** Whether the node at the coordinator's address neither proposes the promised cluster nor belongs to it. */
function isAbandoned({ clusterId, members }: FoundingProposal, round: Round): boolean {
  const response = round.get(addressesOf(members[0]?.peerUrls ?? [])[0] ?? '');
  return typeof response === 'object' && (response.member ?? response.proposal)?.clusterId !== clusterId;
}
