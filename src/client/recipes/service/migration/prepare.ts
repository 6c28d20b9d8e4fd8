// Makes a group ready for the workers of a service. Any number of them may do that at once.

import type { KeyValue } from '../../../../../proto/gen/kv.js';
import { type CompareInit, type RequestOpInit, SpaceReserve, type TxnResponse } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { prefixEnd } from '../../../base/bytes.js';
import { pause, persistently } from '../../../base/timing.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import { decodeWorker, servesLanes } from '../../ownership/records.js';
import { commitRepeatable } from '../../shared/commits.js';
import { textAfter, utf8 } from '../../shared/reader.js';
import { fenceOp } from './fence.js';
import { decodeFormat, encodeFormat, type Format, type MigrationProgress } from './format.js';
import { Migration } from './migration.js';
import { refuseCellsNamedLikeLanes, refusePlacedCells } from './obstacles.js';
import { hasOldKeys } from './old-keys.js';

export const POLL_MS = 250;
/** A worker takes over a migration whose progress has not been written for this long. */
const ABANDONED_MS = 5_000;
const LANE_TRAITS = JSON.stringify({ weight: 1, zone: '' });

/** What one read has found. */
export interface GroupState {
  readonly revision: number;
  readonly format: Format;
  /** That of the format key, or 0. */
  readonly formatRevision: number;
  readonly isFenced: boolean;
  /** The workers that serve no lanes. */
  readonly strangers: readonly KeyValue[];
  readonly missingLanes: readonly string[];
}

/** Rejects with FAILED_PRECONDITION for a format that this release does not know. */
export async function readGroup({ kv, layout }: GroupAccess, signal?: AbortSignal): Promise<GroupState> {
  const [first, last] = [LANES[0], LANES.at(-1)] as [string, string];
  const lanes = op.range(layout.resource(first), `${layout.resource(last)}\0`, { keysOnly: true });
  const { responses, header } = await kv
    .txn()
    .do(op.get(layout.format), op.prefix(layout.workers), lanes)
    .commit(signal === undefined ? {} : { signal });
  const [[stored] = [], registered = [], resources = []] = responses.map(({ responseRange }) => responseRange?.kvs);
  const format = decodeFormat(stored?.value);
  if (format.state === 'unknown') throw serviceErrors.unknownFormat(layout.format);
  const workers = registered.filter(({ lease }) => lease !== 0n);
  const added = new Set(resources.map(({ key }) => textAfter(layout.resources, key)));
  return {
    revision: header?.revision ?? 0,
    format,
    formatRevision: stored?.modRevision ?? 0,
    isFenced: workers.some(({ key }) => utf8(key) === layout.fence),
    strangers: workers.filter(({ key, value }) => layout.parse(key) !== undefined && !servesLanes(value)),
    missingLanes: LANES.filter((lane) => !added.has(lane)),
  };
}

class Preparation {
  readonly #access: GroupAccess;
  readonly #signal: AbortSignal;
  /** Since when the format key of another worker's migration has had this revision. */
  #unchanged = { revision: 0, sinceMs: 0 };
  /** A worker that has begun to wait or to move keys continues throughout an outage. */
  #isUnderWay = false;

  constructor(access: GroupAccess, signal: AbortSignal) {
    this.#access = access;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    const { environment } = this.#access.connection;
    const step = (): Promise<boolean> => this.#step();
    while (!(await (this.#isUnderWay ? persistently(environment, this.#signal, step) : step())));
  }

  /** Resolves to true if the group is ready. */
  async #step(): Promise<boolean> {
    const group = await readGroup(this.#access, this.#signal);
    const { format, isFenced, strangers, missingLanes } = group;
    // A worker that has registered after the fence gets no resources.
    const [stranger] = isFenced ? [] : strangers;
    if (stranger !== undefined) throw serviceErrors.earlierWorker(decodeWorker(stranger.value).name);
    if (format.state === 'missing') return await this.#begin(group);
    if (format.state === 'current') {
      const isReady = isFenced && missingLanes.length === 0;
      return isReady || (await this.#commit(group, this.#additionsOf(group))).succeeded;
    }
    this.#isUnderWay = true;
    if (format.state === 'moving' && this.#isAbandoned(group)) await this.#migrate(group, format.progress);
    else await pause(this.#access.connection.environment, POLL_MS, this.#signal);
    return false;
  }

  #isAbandoned({ formatRevision }: GroupState): boolean {
    const nowMs = this.#access.connection.environment.nowMs();
    if (formatRevision !== this.#unchanged.revision) this.#unchanged = { revision: formatRevision, sinceMs: nowMs };
    return nowMs - this.#unchanged.sinceMs >= ABANDONED_MS;
  }

  async #begin(group: GroupState): Promise<boolean> {
    const { layout } = this.#access;
    const signal = this.#signal;
    if (await hasOldKeys(this.#access, (request) => request({ signal }))) {
      await refuseCellsNamedLikeLanes(this.#access, signal);
      await this.#migrate(group, { keys: 0, total: 0 });
      return false;
    }
    await refusePlacedCells(this.#access, signal);
    // An old worker that has come and gone during the search has rewritten the plan.
    const wasIdle = when.modRevision(layout.plan, '<', group.revision + 1);
    const writes = [op.put(layout.format, encodeFormat()), ...this.#additionsOf(group)];
    return (await this.#commit(group, writes, wasIdle)).succeeded;
  }

  async #migrate(group: GroupState, progress: MigrationProgress): Promise<void> {
    await refusePlacedCells(this.#access, this.#signal);
    const start = op.put(this.#access.layout.format, encodeFormat(progress));
    const { succeeded, header } = await this.#commit(group, [start]);
    if (!succeeded) return;
    this.#isUnderWay = true;
    await new Migration(this.#access, this.#signal, progress, header?.revision ?? 0).run();
  }

  #additionsOf({ missingLanes }: GroupState): RequestOpInit[] {
    return missingLanes.map((lane) => op.put(this.#access.layout.resource(lane), LANE_TRAITS));
  }

  /** Commits `writes` unless the format has changed. It adds a missing fence, unless a worker has registered, which would be older. */
  async #commit(group: GroupState, writes: RequestOpInit[], ...conditions: CompareInit[]): Promise<TxnResponse> {
    const { connection, layout } = this.#access;
    const compare = [when.modRevision(layout.format, '=', group.formatRevision), ...conditions];
    const success = [...writes];
    if (!group.isFenced) {
      compare.push(when.all(when.createRevision(layout.workers, '<', group.revision + 1), prefixEnd(layout.workers)));
      success.push(await fenceOp(this.#access, this.#signal));
    }
    return await commitRepeatable(connection, { compare, success, reserve: SpaceReserve.FULL_RESERVE }, this.#signal);
  }
}

/**
 * A worker calls it before it joins, and again for each session. It moves the keys of 0.6.0, or waits while another worker does,
 * and then adds the lanes to the group. For a group that is ready, it sends one request.
 */
export const prepareGroup = (access: GroupAccess, signal: AbortSignal): Promise<void> =>
  new Preparation(access, signal).run();
