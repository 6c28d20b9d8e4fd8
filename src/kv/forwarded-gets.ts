// Forwards single-key reads in batches, from a member that has no replica of their partition. The replicas' side is
// multiraft/remote/get-server.ts.

import { GetResults, Gets } from '../../proto/gen/remote.js';
import { RangeRequest } from '../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { hasCorruptAlarm } from '../mvcc/apply/corrupt-alarm.js';
import { hasFilters } from '../mvcc/eval/range-response.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { NodeId } from '../raft/raft-types.js';
import { ReplicaBalancer } from '../replica-balancer.js';
import { beginWait, type CallRecord, onBehalfOf } from '../rpc/call-record.js';
import { atNewest, type CurrentRevision } from '../txn/read-snapshots.js';
import type { NodeServices } from './node-services.js';
import { type ReadBatch, ReadBatches } from './read-batches.js';

type Services = Pick<NodeServices, 'runtime' | 'router' | 'revisions' | 'peer'>;

const UNSERVED: GetResults = GetResults.empty();

/** The gets of one partition. */
export class ForwardedGets {
  readonly #group: GroupHandle;
  readonly #services: Services;
  readonly #balancer: ReplicaBalancer<NodeId>;
  readonly #linearizable: ReadBatches<RangeRequest, GetResults>;
  /** Reads that may be stale have their own batches, which do not wait for the sequencer. */
  readonly #others: ReadBatches<RangeRequest, GetResults>;
  /** Those that the leader named in its last response. */
  #followers: readonly NodeId[] = [];
  /** Set while gets are not batched, because many of them would have to be sent twice. */
  #pausedUntilMs: number | undefined;

  constructor(group: GroupHandle, services: Services) {
    const { runtime, revisions } = services;
    this.#group = group;
    this.#services = services;
    this.#balancer = new ReplicaBalancer({
      nowMs: () => this.#nowMs(),
      after: (ms, fn) => runtime.timers.after(ms, fn),
    });
    this.#linearizable = new ReadBatches(runtime, (requests) => this.#run(requests, revisions));
    this.#others = new ReadBatches(runtime, (requests) => this.#run(requests, undefined));
  }

  /**
   * Adds a read of the current revision to a batch. The caller must forward it alone if this returns undefined, or if the
   * batch's result has no response for it.
   */
  add(
    request: RangeRequest,
    isLinearizable: boolean,
    record: CallRecord | undefined,
  ): ReadBatch<RangeRequest, GetResults> | undefined {
    if (!isSingle(request.rangeEnd) || hasFilters(request) || request.key.length > limits.largeMessageBytes)
      return undefined;
    if (this.#pausedUntilMs !== undefined && this.#nowMs() < this.#pausedUntilMs) return undefined;
    this.#pausedUntilMs = undefined;
    return (isLinearizable ? this.#linearizable : this.#others).add(request, record);
  }

  async #run(requests: readonly RangeRequest[], sequencer: CurrentRevision | undefined): Promise<GetResults> {
    const encoded = requests.map((request) => RangeRequest.encode(request));
    const read = (): Promise<GetResults> => this.#read(encoded);
    const results = await atNewest(sequencer, read, ({ revision }) => revision).catch((error: unknown) => {
      if (!(error instanceof RpcError) || error.code === Code.unavailable) throw error;
      // One key may have caused the error, which must not fail the reads of others.
      return UNSERVED;
    });
    if (results.responses.length < requests.length) this.#pausedUntilMs = this.#nowMs() + limits.unbatchedGetsMs;
    return results;
  }

  #read(requests: readonly Uint8Array[]): Promise<GetResults> {
    const { revisions, router } = this.#services;
    const body = Gets.encode({ known: revisions?.known ?? 0, requests });
    // This member may know of an alarm before the follower does.
    const followers = this.#followers.filter((id) => !hasCorruptAlarm(router.system.store.alarms, id));
    const wait = beginWait(PeerMethod.getMany, this.#group.id, this.#nowMs());
    const send = (id: NodeId | undefined) => (id === undefined ? this.#atLeader(body) : this.#atFollower(id, body));
    // The call's one wait covers all replicas that are tried.
    return onBehalfOf(undefined, () => this.#balancer.send(followers, send), undefined, undefined).finally(() => {
      if (wait !== undefined) wait.endedMs = this.#nowMs();
    });
  }

  async #atLeader(body: Uint8Array): Promise<GetResults> {
    const results = GetResults.decode(await this.#group.callLeader(PeerMethod.getMany, body));
    this.#followers = results.memberIds;
    return results;
  }

  #atFollower(id: NodeId, body: Uint8Array): Promise<GetResults> {
    return new Promise<Uint8Array>((resolve, reject) => {
      const peer = this.#services.peer(id);
      if (peer === undefined) return reject(errors.connectionLost());
      peer.call(this.#group.id, PeerMethod.getManyAtFollower, 0, body, (error, response) =>
        error === undefined ? resolve(response) : reject(error),
      );
    }).then((response) => GetResults.decode(response));
  }

  #nowMs(): number {
    return this.#services.runtime.clock.monotonicMs();
  }
}
