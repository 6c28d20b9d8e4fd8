// Stored usage of the whole cluster: merges the scans of all partitions, shares running scans and caches their results.

import { type StoredRequest, type StoredResponseInit, UsageViewer } from '../../../proto/gen/usage.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { CallContext } from '../../rpc/handlers.js';
import { PartitionScans } from './partition-scan.js';
import { PrefixTree } from './prefix-tree.js';
import { type ScanControl, SharedScan } from './shared-scan.js';
import { groupsOf, isComplete, isCrowded, viewOf } from './stored-view.js';
import type { Viewer } from './viewer.js';

type Services = Pick<NodeServices, 'hasGroup' | 'memberId' | 'router' | 'runtime'>;

interface Scanned {
  readonly tree: PrefixTree;
  /** The same keys with a level per byte, if the root of `tree` has too many children to be useful. */
  readonly byByte: PrefixTree | undefined;
  readonly missingPartitions: number[];
}

interface Entry {
  /** The user and the permissions. Users do not share scans, because a result's age would show another user's request. */
  readonly viewer: string;
  readonly prefix: string;
  readonly separator: string;
  readonly scan: SharedScan<Scanned>;
}

function isExpired({ beganMs, endedMs }: SharedScan<Scanned>, nowMs: number): boolean {
  if (endedMs === undefined) return false;
  const keptMs = Math.max(limits.usageScanAbandonMs, limits.usageCacheFactor * (endedMs - beganMs));
  return nowMs - endedMs > Math.min(keptMs, limits.usageCacheMsMax);
}

/** Whether the finished scan of a shorter prefix has exactly what a scan for `request` would find. */
function covers({ prefix, scan }: Entry, request: StoredRequest): boolean {
  const found = toName(request.prefix).startsWith(prefix) ? scan.result?.tree.find(request.prefix) : undefined;
  if (found === undefined || found.depth + request.depth > limits.usageDepthMax) return false;
  return isComplete(found.node, request.depth);
}

export class StoredUsage {
  readonly #services: Services;
  readonly #partitions: PartitionScans;
  /** Running and cached scans, oldest first. */
  #entries: Entry[] = [];
  #scans = 0;

  constructor(services: Services) {
    this.#services = services;
    this.#partitions = new PartitionScans(services);
  }

  /** `request` must have its defaults filled in. Rejects with tooManyRequests if too many scans are running. */
  async report(
    request: StoredRequest,
    viewer: Viewer,
    call?: Pick<CallContext, 'onCancel'>,
  ): Promise<StoredResponseInit> {
    const { scan } = this.#entryFor(request, viewer);
    const scanned = await scan.wait(request.waitMs, call);
    const ageMs = Math.round(this.#services.runtime.clock.monotonicMs() - scan.beganMs);
    if (scanned === undefined) return { pending: true, progressPercent: Math.floor(100 * scan.progress), ageMs };
    const { tree, byByte, missingPartitions } = scanned;
    const node = tree.find(request.prefix)?.node ?? tree.root;
    const name = toName(request.prefix);
    const groups = byByte !== undefined && node === tree.root ? groupsOf(byByte.root, name, request) : [];
    return { root: viewOf(node, name, request), groups, ageMs, missingPartitions };
  }

  close(): void {
    for (const { scan } of this.#entries) scan.cancel();
    this.#partitions.close();
  }

  #entryFor(request: StoredRequest, who: Viewer): Entry {
    const { runtime } = this.#services;
    this.#evict(runtime.clock.monotonicMs());
    const viewer = who === undefined ? '' : toName(UsageViewer.encode(who));
    const [prefix, separator] = [toName(request.prefix), toName(request.separator)];
    const own = this.#entries.filter((entry) => entry.viewer === viewer);
    const isRunning = ({ scan }: Entry): boolean => scan.result === undefined;
    const usable = own.filter((entry) => entry.separator === separator && (!request.refresh || isRunning(entry)));
    const known =
      usable.findLast((entry) => entry.prefix === prefix) ?? usable.findLast((entry) => covers(entry, request));
    if (known !== undefined) return known;
    if (own.filter(isRunning).length >= limits.usageScansPerUserMax) throw errors.tooManyRequests();
    if (this.#entries.filter(isRunning).length >= limits.usageScansMax) throw errors.tooManyRequests();
    // Copy the fields, which share memory with the request.
    const [ownPrefix, ownSeparator] = [Buffer.from(request.prefix), Buffer.from(request.separator)];
    const scan = new SharedScan(runtime, (control) => this.#scan(ownPrefix, ownSeparator, who, control));
    const entry = { viewer, prefix, separator, scan };
    this.#entries.push(entry);
    return entry;
  }

  #evict(nowMs: number): void {
    const alive = this.#entries.filter(({ scan }) => !scan.isDead && !isExpired(scan, nowMs));
    // A result that has only just arrived stays, because its client may be between two requests.
    const settledMs = nowMs - limits.usageScanAbandonMs;
    const cached = alive.filter(({ scan }) => scan.result !== undefined);
    const evicted = cached.filter(({ scan }, i) => {
      const newer = cached.length - 1 - i;
      return newer >= ((scan.endedMs ?? nowMs) < settledMs ? limits.usageCachedScansMax : limits.usageScansMax);
    });
    this.#entries = alive.filter((entry) => !evicted.includes(entry));
  }

  async #scan(prefix: Uint8Array, separator: Uint8Array, viewer: Viewer, control: ScanControl): Promise<Scanned> {
    const missing = new Set<number>();
    const tree = await this.#scanPartitions(prefix, separator, viewer, control, missing);
    const byByte = isCrowded(tree.root)
      ? await this.#scanPartitions(prefix, EMPTY, viewer, control, missing)
      : undefined;
    return { tree, byByte, missingPartitions: [...missing] };
  }

  /** Scans one partition at a time, so that memory does not grow with their number. Adds failed ones to `missing`. */
  async #scanPartitions(
    prefix: Uint8Array,
    separator: Uint8Array,
    viewer: Viewer,
    control: ScanControl,
    missing: Set<number>,
  ): Promise<PrefixTree> {
    const { router, memberId } = this.#services;
    // A partition that no longer owns keys may still store their history.
    const groups = router.groups.filter((group) => router.inUse.includes(group) || this.#services.hasGroup(group.id));
    const scan = `${memberId} ${this.#services.runtime.clock.wallMs()} ${this.#scans++}`;
    const tree = new PrefixTree(prefix, separator[0]);
    for (const [done, group] of groups.entries()) {
      if (missing.has(group.id)) continue;
      const part: ScanControl = {
        check: () => control.check(),
        set progress(fraction: number) {
          control.progress = (done + fraction) / groups.length;
        },
      };
      try {
        tree.merge(await this.#partitions.scan(group, { prefix, separator, viewer, scan }, part));
      } catch (error) {
        control.check();
        this.#services.runtime.logger.warn(
          { partition: group.id, error: String(error) },
          'usage scan failed; the report omits this partition',
        );
        missing.add(group.id);
      }
    }
    return tree;
  }
}
