// Reads the oldest messages of an outbox in commit order, from the current state alone, so compaction does not matter.
//
// Commit order is the order of create revisions, and a server can sort by those only by reading the whole range. But a
// message's key starts with a revision below its create revision. So every message that was committed up to revision R
// has a key below R, and the range to sort is about one page long, however many messages wait.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import type { CallOptions } from '../../connection/options.js';
import { NUMBER_DIGITS, sortable } from '../shared/sortable.js';
import type { Space } from '../shared/space.js';
import { MESSAGES } from './status.js';

const PAGE_KEYS = 256;

/** The keys of some oldest messages, without values. None are returned only if the outbox is empty at `revision`. */
export async function oldestMessages(
  space: Space,
  options: CallOptions,
): Promise<{ readonly kvs: readonly KeyValue[]; readonly revision: number }> {
  const prefix = space.prefix(MESSAGES);
  const first = await space.kv.prefix(prefix, { ...options, keysOnly: true, limit: PAGE_KEYS });
  const kvs = first.more ? await committedFirst(space, first.kvs, options) : first.kvs;
  // The oldest messages were discarded between the two reads, but later ones may remain.
  if (first.more && kvs.length === 0) return oldestMessages(space, options);
  // Within a transaction, the rest of the ID gives the order in which the messages were added.
  const rest = ({ key }: KeyValue): Uint8Array => key.subarray(Buffer.byteLength(prefix) + NUMBER_DIGITS);
  kvs.sort((a, b) => a.createRevision - b.createRevision || Buffer.compare(rest(a), rest(b)));
  return { kvs, revision: first.header?.revision ?? 0 };
}

/** All messages up to some create revision. `page` has the first keys of a longer outbox. */
async function committedFirst(space: Space, page: readonly KeyValue[], options: CallOptions): Promise<KeyValue[]> {
  const prefix = space.prefix(MESSAGES);
  // The median ignores a message that was prepared early and committed late, which would extend the range.
  const revisions = page.map(({ createRevision }) => createRevision).sort((a, b) => a - b);
  const median = revisions[revisions.length >> 1] as number;
  // Keys that were copied from another cluster may be above their create revisions.
  const ends = [Buffer.from(prefix + sortable(median)), Buffer.concat([(page.at(-1) as KeyValue).key, Buffer.of(0)])];
  const end = ends.sort(Buffer.compare)[1] as Uint8Array;
  const read = { ...options, keysOnly: true, maxCreateRevision: median };
  const { kvs, more } = await space.kv.range(prefix, end, { ...read, sortBy: 'CREATE', limit: PAGE_KEYS });
  if (!more) return kvs;
  // The limit may have split the messages of the last transaction.
  const last = (kvs.at(-1) as KeyValue).createRevision;
  const whole = kvs.filter(({ createRevision }) => createRevision < last);
  return whole.length > 0 ? whole : (await space.kv.range(prefix, end, { ...read, maxCreateRevision: last })).kvs;
}
