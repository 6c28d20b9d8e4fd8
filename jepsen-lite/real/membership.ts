// Membership and placement changes in a cluster of real processes, made through the operator API.

import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { Client } from '../../src/client/index.js';
import { MemberChanges } from '../nemesis/members.js';
import { shuffled } from '../nemesis/partitions.js';
import type { SimRandom } from '../runtime/random.js';
import type { RealFaultKind } from './faults.js';
import { moveBoth } from './move-both.js';
import type { Observer } from './observer.js';
import { RuleChanges } from './rules.js';
import type { Machines, Target } from './target.js';
import { becomes, sleep } from './wait.js';

const CALL_MS = 2_000;
/** How long to wait until every group would keep its quorum without the member that is to be lost. */
const NEEDED_MS = 10_000;
const FACTOR_MAX = 4;
/** How long an emptied member runs before its removal begins: the minimum, and the maximum random addition. */
const EMPTIED_MS = [1_500, 3_000] as const;

const KINDS = [
  'replaceMember',
  'replaceLeader',
  'loseMember',
  'extraMember',
  'moveReplica',
  'moveSlots',
  'reroute',
  'refactor',
  'emptyDisk',
  'replaceChain',
  'moveBoth',
] as const;
export type MembershipFault = (typeof KINDS)[number];
export const isMembershipFault = (kind: RealFaultKind): kind is MembershipFault =>
  (KINDS as readonly RealFaultKind[]).includes(kind);

/** A started change. `end` stops it, and may resolve to text to append to `what`. */
export interface Change {
  readonly what: string;
  readonly end?: () => Promise<unknown>;
}

export class Membership {
  /** Nodes whose members were or are being removed. They are expected to exit. */
  readonly gone = new Set<string>();
  /** Nodes whose processes were killed permanently. */
  readonly lost = new Set<string>();
  /** Members that served a linearizable read although they were restarted on an empty disk. */
  readonly servedEmpty = new Set<string>();
  readonly #target: Target;
  readonly #machines: Machines;
  readonly #observer: Observer;
  readonly #operator: Client;
  readonly #changes: MemberChanges;
  readonly #rules: RuleChanges;
  /** Members and voters as `isSettled` last saw them. */
  #seen = '';

  constructor(target: Target, observer: Observer, machines: Machines) {
    this.#target = target;
    this.#machines = machines;
    this.#observer = observer;
    this.#operator = new Client({ callTimeoutMs: CALL_MS, ...target.access('operator'), ...target.security?.operator });
    this.#rules = new RuleChanges(this.#operator);
    const operated = {
      get names() {
        return target.names;
      },
      sleep,
      client: () => this.#operator,
      peerUrl: (name: string) => machines.peerUrl(name),
      addNode: (name: string) => {
        machines.addNode(name);
        observer.watch(name);
      },
      start: (name: string) => void target.processes?.start(name),
      forget: (name: string) => {
        this.gone.add(name);
        machines.forget(name);
      },
    };
    this.#changes = new MemberChanges(operated, 0);
  }

  /** Whether no membership change is in progress. */
  get idle(): boolean {
    return this.#changes.idle;
  }

  /** Starts the fault. Resolves to undefined if it is not possible now. */
  async begin(kind: MembershipFault, random: SimRandom): Promise<Change | undefined> {
    const { leader } = this.#observer;
    switch (kind) {
      case 'replaceMember':
        return asChange(this.#changes.replace(random));
      case 'replaceLeader':
        return leader === undefined ? undefined : asChange(this.#changes.replace(random, leader));
      case 'loseMember':
        return asChange(this.#changes.replaceLost(random, (victim) => this.#lose(victim)));
      case 'emptyDisk':
        return asChange(this.#changes.replaceLost(random, (victim) => this.#empty(victim, random)));
      case 'replaceChain':
        return this.#chain(random);
      case 'moveBoth':
        return moveBoth(this.#operator, this.#rules.moveSlots(random.fork(), this.#target.partitions), random);
      case 'extraMember': {
        const begun = this.#changes.extra(random);
        return begun && { what: begun[0], end: async () => begun[1]() };
      }
      case 'moveReplica':
        return this.#moveReplica(random);
      case 'moveSlots':
        return this.#rules.moveSlots(random, this.#target.partitions);
      case 'reroute':
        return this.#rules.begin(random);
      case 'refactor': {
        const replicationFactor = 1 + random.below(FACTOR_MAX);
        const request = this.#operator.call(PartitionsService.balance, { replicationFactor }, 'write');
        return { what: `replication factor ${replicationFactor}${await refusal(request)}` };
      }
    }
  }

  /** A fingerprint that changes whenever membership, placement or routing makes progress. */
  get state(): string {
    return `${this.#changes.open} ${this.#target.names} ${this.#seen} ${this.#rules.state}`;
  }

  /**
   * Whether every group has its target voters and no member is joining or leaving. Rejects if the cluster does not
   * respond.
   */
  async isSettled(): Promise<boolean> {
    const { names } = this.#target;
    const members = await this.#operator.cluster.members();
    const seen = members.map(({ ID, name }) => `${ID} ${name}`).join();
    if (this.#target.partitions === 1) {
      this.#seen = seen;
      return members.length === names.length;
    }
    const { partitions } = await this.#operator.call(PartitionsService.ring, {}, 'read');
    this.#seen = `${seen} ${partitions.map(({ number, voters, wanted }) => `${number}: ${voters} ${wanted}`).join()}`;
    if (members.length !== names.length) return false;
    return partitions.every(
      ({ voters, wanted }) => voters.length === wanted.length && wanted.every((id) => voters.includes(id)),
    );
  }

  /** Removes one routing rule per call. Resolves to true once no rule is left and no key move is pending. */
  async isRouted(): Promise<boolean> {
    return this.#target.partitions === 1 || this.#rules.clear();
  }

  #chain(random: SimRandom): Change | undefined {
    let isOn = true;
    const what = this.#changes.replaceInTurn(
      random,
      (victim) => this.#lose(victim),
      () => isOn,
    );
    const end = async (): Promise<void> => {
      isOn = false;
    };
    return what === undefined ? undefined : { what, end };
  }

  /**
   * Kills the member's process permanently. If a group needs the member for its quorum, it keeps running until it is
   * removed.
   */
  async #lose(victim: string): Promise<undefined> {
    if (!(await this.#becomesDispensable(victim))) return;
    this.lost.add(victim);
    await this.#target.processes?.kill(victim);
  }

  /**
   * Restarts `victim` on an empty disk once no quorum needs it. The process stays up, if it can, until its member has
   * been removed.
   */
  async #empty(victim: string, random: SimRandom): Promise<(() => Promise<void>) | undefined> {
    if (!(await this.#becomesDispensable(victim))) return undefined;
    this.gone.add(victim);
    await this.#machines.emptyDisk(victim);
    await this.#target.processes?.start(victim);
    const serves = (): Promise<boolean> =>
      this.#observer
        .client(victim)
        .kv.get('probe')
        .then(() => true);
    if (await becomes(serves, EMPTIED_MS[0] + random.below(EMPTIED_MS[1]))) this.servedEmpty.add(victim);
    return () => this.#machines.retire(victim);
  }

  #becomesDispensable(victim: string): Promise<boolean> {
    const id = this.#observer.memberId(victim);
    const isDispensable = async (): Promise<boolean> => {
      if (id === 0n || !(await this.#isWhole()) || !(await this.isSettled())) return false;
      const { partitions } = await this.#operator.call(PartitionsService.list, {}, 'read');
      // A partition that has no Raft group yet has no voters.
      return partitions.every(
        ({ voters }) => voters.length === 0 || 2 * voters.filter((voter) => voter !== id).length > voters.length,
      );
    };
    return becomes(isDispensable, NEEDED_MS);
  }

  /** Resolves once every node has served a linearizable read; rejects otherwise. */
  async #isWhole(): Promise<boolean> {
    await Promise.all(this.#target.names.map((n) => this.#observer.client(n).kv.get('probe', { timeoutMs: CALL_MS })));
    return true;
  }

  async #moveReplica(random: SimRandom): Promise<Change | undefined> {
    const ring = await this.#operator.call(PartitionsService.ring, {}, 'read').catch(() => undefined);
    if (ring === undefined) return undefined;
    const all = ring.members.map(({ memberId }) => memberId);
    for (const { number: partition, wanted } of shuffled(ring.partitions, random)) {
      const [fromMember] = shuffled(wanted, random);
      const [toMember] = shuffled(
        all.filter((id) => !wanted.includes(id)),
        random,
      );
      if (fromMember === undefined || toMember === undefined) continue;
      const request = this.#operator.call(PartitionsService.move, { partition, fromMember, toMember }, 'write');
      const name = (id: bigint): string => ring.members.find((m) => m.memberId === id)?.name ?? id.toString(16);
      return {
        what: `partition ${partition} from ${name(fromMember)} to ${name(toMember)}${await refusal(request)}`,
      };
    }
    // No partition has both a replica to move and a member without one.
    return undefined;
  }

  close(): void {
    this.#changes.close();
    this.#operator.close();
  }
}

const asChange = (what: string | undefined): Change | undefined => (what === undefined ? undefined : { what });

/**
 * The request's error as a suffix for the description, or '' on success. Rejections and timeouts are not test failures.
 */
const refusal = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => '',
    (error: Error) => ` (${error.message})`,
  );
