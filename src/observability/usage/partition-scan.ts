// Counts one partition's keys and versions by prefix: in the local replica if there is one, and otherwise at the leader.

import { PartitionScanRequest, PartitionScanResponse, type PrefixNode } from '../../../proto/gen/usage.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { atLeader, localOrRemote, ReplicaView } from '../../multiraft/remote/replica-view.js';
import { Lane } from '../../runtime/serial.js';
import { sleep } from '../../runtime/sleep.js';
import { countVersions } from './count-versions.js';
import { PrefixTree } from './prefix-tree.js';
import { type ScanControl, SharedScan } from './shared-scan.js';
import { readableBelow } from './viewer.js';

export class PartitionScans {
  readonly #runtime: NodeServices['runtime'];
  /** A member scans one replica at a time, so that the pauses bound the load however many scans are wanted. */
  readonly #queue = new Lane(1);
  /** Scans for other members, by partition and scan ID. */
  readonly #served = new Map<string, SharedScan<PrefixNode>>();

  constructor({ router, runtime }: Pick<NodeServices, 'router' | 'runtime'>) {
    this.#runtime = runtime;
    for (const group of router.groups) group.setLeaderHandler(PeerMethod.usageScan, (body) => this.#serve(group, body));
  }

  /** Rejects if the scan is cancelled, or if there is neither a local replica nor a leader that can scan. */
  scan(group: GroupHandle, request: PartitionScanRequest, control: ScanControl): Promise<PrefixNode> {
    return localOrRemote(
      ReplicaView.of(group),
      () => this.#scanHere(group, request, control),
      () => this.#scanAtLeader(group, request, control),
    );
  }

  close(): void {
    for (const scan of this.#served.values()) scan.cancel();
  }

  async #scanAtLeader(group: GroupHandle, request: PartitionScanRequest, control: ScanControl): Promise<PrefixNode> {
    const body = PartitionScanRequest.encode(request);
    const timeoutMs = limits.usageScanPollMs + limits.leaderCallTimeoutMs;
    for (;;) {
      control.check();
      const response = await group.callLeader(PeerMethod.usageScan, body, timeoutMs);
      const { root, progressPercent } = PartitionScanResponse.decode(response);
      if (root !== undefined) return root;
      control.progress = progressPercent / 100;
    }
  }

  async #serve(group: GroupHandle, body: Uint8Array): Promise<Uint8Array> {
    const request = PartitionScanRequest.decode(Buffer.from(body));
    const id = `${group.id} ${request.scan}`;
    const expiredMs = this.#runtime.clock.monotonicMs() - limits.usageScanAbandonMs;
    for (const [other, { isDead, endedMs }] of this.#served) {
      if (isDead || (endedMs !== undefined && endedMs < expiredMs)) this.#served.delete(other);
    }
    let scan = this.#served.get(id);
    if (scan === undefined) {
      if (this.#served.size >= limits.usageScansMax) throw errors.tooManyRequests();
      scan = new SharedScan(this.#runtime, (control) => atLeader(group, () => this.#scanHere(group, request, control)));
      this.#served.set(id, scan);
    }
    const root = await scan.wait(limits.usageScanPollMs);
    if (root !== undefined) this.#served.delete(id);
    return PartitionScanResponse.encode({ root, progressPercent: Math.floor(100 * scan.progress) });
  }

  async #scanHere(group: GroupHandle, request: PartitionScanRequest, control: ScanControl): Promise<PrefixNode> {
    // Include the writes that were acknowledged before the request. Without a leader, the replica's state must do: a
    // cluster that has lost its quorum to full disks is one that an operator wants to examine.
    if (group.leadership.leader !== 0n) await group.readIndex(limits.leaderCallTimeoutMs).catch(() => 0);
    return this.#queue.run(
      () => this.#count(group, request, control),
      () => control.check(),
    );
  }

  async #count(group: GroupHandle, request: PartitionScanRequest, control: ScanControl): Promise<PrefixNode> {
    const tree = new PrefixTree(request.prefix, request.separator[0]);
    // No other key reaches the tree, so none can affect a figure, an error bound or what is dropped.
    const intervals = readableBelow(request.viewer, request.prefix);
    if (intervals.length === 0) return tree.finish();
    const { clock, timers } = this.#runtime;
    let resumedMs = clock.monotonicMs();
    const pace = async (fraction: number): Promise<void> => {
      // The fraction depends on the size of all keys, so a restricted user sees only how many partitions are done.
      if (request.viewer === undefined) control.progress = Math.min(1, fraction || 0);
      const ranMs = clock.monotonicMs() - resumedMs;
      if (ranMs >= limits.usageScanSliceMs) {
        await sleep(timers, Math.min(ranMs * limits.usageScanPauseFactor, limits.usageScanPauseMsMax));
        resumedMs = clock.monotonicMs();
      }
      control.check();
    };
    const { store } = group;
    const view = await store.frozen();
    try {
      const { revision, sizeBytes, sizeInUseBytes: currentBytes } = store;
      await countVersions({ view, revision, sizeBytes, currentBytes, intervals, tree, pace });
    } finally {
      await view.close();
    }
    return tree.finish();
  }
}
