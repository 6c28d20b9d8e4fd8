// Checks that a read which may be stale includes the writes that the same member had acknowledged before it (C8).

import type { RequestOp } from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import { groupBy } from '../../checkers/findings.js';
import { contains, type History, type Span, spanOf } from './history.js';
import type { Call, KvMethod } from './target.js';
import { operationOf } from './validation.js';

const revisionOf = ({ response }: Call): number => response?.header?.revision ?? 0;
const memberOf = ({ response }: Call): bigint | undefined => response?.header?.memberId;

/** The keys that the compares and ranges of all branches read at the current revision. */
function currentSpans({ requestRange, requestTxn }: RequestOp): Span[] {
  if (requestRange !== undefined) return requestRange.revision <= 0 ? [spanOf(requestRange)] : [];
  if (requestTxn === undefined) return [];
  const { compare, success, failure } = requestTxn;
  return [...compare.map(spanOf), ...[...success, ...failure].flatMap(currentSpans)];
}

export class OwnWrites {
  readonly #history: History;
  readonly #byMember: ReadonlyMap<bigint | undefined, readonly Call[]>;

  /** `writes` are those of `calls` that have changed keys, other than revocations. */
  constructor(history: History, writes: readonly Call[], calls: readonly Call[]) {
    this.#history = history;
    const grants = groupBy(
      calls.flatMap((call) => (call.method === 'leaseGrant' && call.refusal === undefined ? [call] : [])),
      ({ request, response }) => response?.ID ?? request.ID,
    );
    // The keys of an ID that was granted twice may belong to a lease that another member has revoked.
    const revocations = calls.filter(
      (call) => call.method === 'leaseRevoke' && grants.get(call.request.ID)?.length === 1,
    );
    this.#byMember = groupBy([...writes, ...revocations], memberOf);
  }

  /** A write to the keys of `read` that its snapshot lacks. */
  missedBy(read: Call<KvMethod>): Call | undefined {
    const revision = revisionOf(read);
    const spans = currentSpans(operationOf(read));
    const isRead = (name: string): boolean => spans.some((span) => contains(span, name));
    return this.#byMember
      .get(memberOf(read))
      ?.find(
        (write) => write.end < read.start && revisionOf(write) > revision && this.#keysOf(write, revision).some(isRead),
      );
  }

  /** The keys that a write changes for a reader at the earlier `revision`. */
  #keysOf(write: Call, revision: number): string[] {
    if (this.#history.hasGap(revision, revisionOf(write))) return [];
    if (write.method === 'leaseRevoke')
      return this.#history.keysOfLease(write.request.ID, revision).map((key) => toName(key));
    const [own] = this.#history.between(revisionOf(write), revisionOf(write));
    return own?.changes.map(({ name }) => name) ?? [];
  }
}
