// A node joins its cluster: it asks the members that it was told of who it is there, and tells the cluster its name.

import type { MemberAnswer } from '../../proto/gen/peer.js';
import { Member } from '../../proto/gen/rpc.js';
import type { NodeConfig } from '../config.js';
import { ConfigError, errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { Group } from '../multiraft/replica/group.js';
import { refuseRestartWithoutData } from '../multiraft/transport/admission.js';
import { askMember, askStanding } from '../multiraft/transport/member-query.js';
import { encodeMemberChange, MemberAction } from '../mvcc/member-table.js';
import { CommandKind } from '../mvcc/types.js';
import type { NodeId } from '../raft/types.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';

const PAUSE_MS = 500;

export interface FounderOptions {
  /** `host:port` of the other founders. */
  readonly addresses: readonly string[];
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly peerUrls?: readonly string[];
  readonly dataDir?: string;
  readonly runtime: Runtime;
}

/**
 * For a founder without data: how many partitions the cluster has, if one of its members runs. Rejects with ConfigError or
 * RemovedError when the founder has been part of that cluster before.
 */
export async function partitionsThere(
  options: FounderOptions,
): Promise<Pick<MemberAnswer, 'partitions' | 'grows'> | undefined> {
  const { addresses, clusterId, memberId, peerUrls = [], dataDir = 'its data directory', runtime } = options;
  const standings = await askStanding(runtime, addresses, { clusterId, memberId, peerUrls });
  refuseRestartWithoutData(standings, { memberId, directoryId: 0n, dataDir });
  const [there] = standings;
  return there && { partitions: there.partitions, grows: there.grows };
}

export interface JoinOptions {
  /** `host:port` of the members that the configuration names, without this one's. */
  readonly addresses: readonly string[];
  readonly peerUrls: readonly string[];
  /** 0: whatever the cluster has. */
  readonly partitions: number;
  /** Undefined: whatever the cluster has. */
  readonly routingRules?: readonly string[] | undefined;
  readonly runtime: Runtime;
}

/**
 * Resolves to a member's answer. A member may not know yet of the addition that another one answered: all are asked
 * again for a while. Rejects with ConfigError, which holds the last refusal.
 */
export async function askToJoin(options: JoinOptions): Promise<MemberAnswer> {
  const { addresses, peerUrls, partitions, routingRules, runtime } = options;
  if (addresses.length === 0) {
    throw new ConfigError(
      '--initial-cluster-state existing needs a member to join: name the running members in --initial-cluster, or start with --initial-cluster-state new',
    );
  }
  const rules = { hasRoutingRules: routingRules !== undefined, routingRules };
  const deadline = runtime.clock.monotonicMs() + limits.joinTimeoutMs;
  let refused: string | undefined;
  do {
    for (const address of addresses) {
      const answer = await askMember(runtime, address, { peerUrls: [...peerUrls], partitions, ...rules });
      if (answer !== undefined && answer.refused === '') return answer;
      if (answer !== undefined) refused = answer.refused;
      // It knows the cluster: asking again would not change that.
      if (answer !== undefined && answer.partitions > 0) throw new ConfigError(answer.refused);
    }
    await sleep(runtime.timers, PAUSE_MS);
  } while (runtime.clock.monotonicMs() < deadline);
  throw new ConfigError(
    refused ??
      `cannot fetch cluster info from peer urls: none of ${addresses.join(', ')} answered: correct --initial-cluster, or start the members there`,
  );
}

const PUBLISH_PAUSE_MS = 10;

/**
 * A member tells its name and client URLs through the log, as etcd's members do. Resolves when it has caught up with a leader and the cluster knows its attributes; tries
 * again until then, since without a quorum there is nothing else to do. Rejects when the node stops.
 * `needsIncarnation`: it also waits for the cluster's incarnation, which the leader of a new cluster proposes at once.
 */
export async function publishSelf(
  group: Group,
  self: NodeId,
  config: NodeConfig,
  runtime: Runtime,
  needsIncarnation: () => boolean = () => false,
): Promise<void> {
  const wanted = {
    ID: self,
    name: config.name,
    peerURLs: [...config.advertisePeerUrls],
    clientURLs: [...config.advertiseClientUrls],
    isLearner: false,
  };
  const { zone = '' } = config;
  for (;;) {
    try {
      await group.readIndex();
      const { members, zones, incarnation } = group.store.memberTable;
      if (incarnation === 0n && needsIncarnation()) {
        await sleep(runtime.timers, PUBLISH_PAUSE_MS);
        continue;
      }
      const known = members.get(self);
      const commands: [CommandKind, Uint8Array][] = [];
      if (known === undefined || !sameMember(known, wanted))
        commands.push([CommandKind.publishMember, Member.encode(wanted)]);
      if ((zones.get(self) ?? '') !== zone)
        commands.push([CommandKind.changeMember, encodeMemberChange(MemberAction.zone, { ID: self }, { zone })]);
      for (const [kind, payload] of commands) {
        const { error } = await group.propose(kind, payload);
        if (error !== undefined) throw error;
      }
      return;
    } catch (error) {
      if (!(error instanceof RpcError) || errors.stopped.is(error)) throw error;
      runtime.logger.warn({ error: error.message }, 'not joined yet: waiting for a leader');
      await sleep(runtime.timers, PUBLISH_PAUSE_MS);
    }
  }
}

/** In what a member says of itself: where the others reach it, and whether it votes, is for the table to say. */
const sameMember = (a: Member, b: Member): boolean => a.name === b.name && a.clientURLs.join() === b.clientURLs.join();
