// Compares the replicas of a group and raises the CORRUPT alarm on a mismatch. Any replica can run a comparison.

import { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { AlarmAction, AlarmRequest, AlarmType } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { MultiRaft } from '../multiraft/host.js';
import type { Peer } from '../multiraft/transport/peer.js';
import { hasCorruptAlarm, tieMarkOf } from '../mvcc/apply/corrupt-alarm.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { isJoint, membersOf } from '../raft/conf-change.js';
import type { NodeId } from '../raft/raft-types.js';
import { within } from '../runtime/within.js';
import { collectHashes } from './collect.js';
import type { Hasher } from './hasher.js';
import { HASH_FORMAT, NO_HASHES } from './state-hash.js';
import { judge, type Verdict } from './verdict.js';

export type ComparisonHost = Pick<MultiRaft, 'self' | 'runtime' | 'peer' | 'seen' | 'coldSeconds'>;

const INCONCLUSIVE: Verdict = { kind: 'inconclusive' };

export class Comparison {
  readonly #host: ComparisonHost;
  readonly #system: GroupHandle;
  readonly #hasher: Hasher;

  constructor(host: ComparisonHost, system: GroupHandle, hasher: Hasher) {
    this.#host = host;
    this.#system = system;
    this.#hasher = hasher;
  }

  /** A mismatch counts only if a second comparison confirms it, so one bad read cannot stop a member. Never rejects. */
  async run(group: GroupHandle, urgent: boolean): Promise<Verdict> {
    const first = await this.#compare(group, urgent);
    if (first.kind === 'match' || first.kind === 'inconclusive') return first;
    return this.#confirm(group, first);
  }

  async #confirm(group: GroupHandle, first: Verdict): Promise<Verdict> {
    const second = await this.#compare(group, true);
    // A voter has returned and broken the tie. Starting over would leave the diverged replica serving for longer.
    if (first.kind === 'noMajority' && second.kind === 'minority') return this.#confirm(group, second);
    if (second.kind !== first.kind) return INCONCLUSIVE;
    if (first.kind !== 'minority' || second.kind !== 'minority') return second;
    const members = second.members.filter((id) => first.members.includes(id));
    return members.length === 0 ? INCONCLUSIVE : { kind: 'minority', members };
  }

  /** Resolves to whether the alarm is active. `member` is the group's tie mark if no majority identifies a member. */
  async raiseAlarm(group: GroupHandle, member: NodeId): Promise<boolean> {
    if (hasCorruptAlarm(this.#system.store.alarms, member)) return true;
    const fields = { group: group.id, member: member.toString(16) };
    const subject =
      member === tieMarkOf(group.id) ? 'the group, because no hash has a majority' : 'the member in the minority';
    this.#host.runtime.logger.error(fields, `replicas have diverged; raising the CORRUPT alarm for ${subject}`);
    return this.#propose(AlarmAction.ACTIVATE, member);
  }

  /** Resolves to whether the alarm is inactive. */
  async disarm(member: NodeId): Promise<boolean> {
    if (!hasCorruptAlarm(this.#system.store.alarms, member)) return true;
    this.#host.runtime.logger.info(
      { member: member.toString(16) },
      'the cause of a CORRUPT alarm has ended; disarming it',
    );
    return this.#propose(AlarmAction.DEACTIVATE, member);
  }

  async #propose(action: AlarmRequest['action'], memberID: NodeId): Promise<boolean> {
    const request = AlarmRequest.encode({ action, memberID, alarm: AlarmType.CORRUPT });
    try {
      return (await this.#system.propose(CommandKind.alarm, request)).error === undefined;
    } catch (error) {
      const fields = { member: memberID.toString(16), error: String(error) };
      this.#host.runtime.logger.warn(fields, 'changing the CORRUPT alarm failed; retrying');
      return false;
    }
  }

  async #compare(group: GroupHandle, urgent: boolean): Promise<Verdict> {
    const { self, runtime } = this.#host;
    const { confState: conf, appliedIndex: index, revision, compactRevision } = group.store;
    const replicas = membersOf(conf);
    if (isJoint(conf) || !replicas.has(self)) return INCONCLUSIVE;
    // Skip members that are known to be corrupt: they would turn every comparison into a mismatch.
    const isSound = (id: NodeId): boolean => !hasCorruptAlarm(this.#system.store.alarms, id);
    if (!isSound(self)) return INCONCLUSIVE;
    if ([...replicas].filter(isSound).length === 1) return { kind: 'match' };
    const peers = [...replicas]
      .filter(isSound)
      .flatMap((id) => this.#host.peer(id) ?? [])
      .filter((peer) => peer.up);
    if (peers.length === 0) return INCONCLUSIVE;

    const request = { format: HASH_FORMAT, index, revision, compactRevision, urgent };
    const responses = await collectHashes([self, ...peers.map(({ id }) => id)], request, (id, at) => {
      const peer = peers.find((other) => other.id === id);
      return peer === undefined ? this.#hasher.hash(group, at) : this.#request(peer, group, at);
    });
    const verdict = judge(conf.voters, responses);
    if (verdict.kind === 'minority' || verdict.kind === 'noMajority') {
      const hashes = [...responses].map(([id, response]) => `${id.toString(16)}: ${summaryOf(response)}`).join('; ');
      runtime.logger.warn({ group: group.id, index, revision, compactRevision, hashes }, 'state hashes differ');
    }
    // If this replica has no hash, a match among the others does not verify it.
    return verdict.kind === 'match' && responses.get(self)?.keys.length === 0 ? INCONCLUSIVE : verdict;
  }

  #request(peer: Peer, group: GroupHandle, request: StateHashRequest): Promise<StateHashResponse> {
    const response = new Promise<Uint8Array>((resolve, reject) => {
      peer.call(
        group.id,
        PeerMethod.stateHash,
        group.leadership.term,
        StateHashRequest.encode(request),
        (error, body) => (error === undefined ? resolve(body) : reject(error)),
      );
    });
    return within(response, limits.hashResponseTimeoutMs, this.#host.runtime.timers)
      .then((body) => StateHashResponse.decode(body))
      .catch(() => NO_HASHES);
  }
}

function summaryOf({ keys, history, tables }: StateHashResponse): string {
  const short = (hash: Uint8Array): string => Buffer.from(hash.subarray(0, 8)).toString('hex') || '-';
  return `keys ${short(keys)} history ${short(history)} tables ${short(tables)}`;
}
