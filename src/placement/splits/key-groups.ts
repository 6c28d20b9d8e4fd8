// Recognizes keys that belong together: those of one lock, election or client recipe. Separating them would be correct,
// but each of their requests would then go to several partitions. In doubt, keys count as a group.

import { toName } from '../../bytes.js';
import type { SampledKey } from './key-sample.js';

const SLASH = 0x2f;

/** The segments that recipes put directly after their name. */
const RECIPE_SEGMENTS: ReadonlySet<string> = new Set([
  // Queues, outboxes and sagas.
  ...['data', 'ready', 'scheduled', 'active', 'claim', 'dead', 'waiting', 'messages', 'consumer', 'progress'],
  // Mergeable counters.
  'base',
  // The read-write locks and double barriers of etcd's Go client.
  ...['read', 'write', 'waiters'],
]);

/**
 * The segment that holds an ownership group's own keys. Each other segment after the group's name is one resource, so
 * the rule `NAME/ +1` suits the group, and only a longer one would separate a resource's keys from its owner key.
 */
const OWNERSHIP_SEGMENT = '.group';

/** The value that each process of a mergeable counter stores directly under the counter's name. */
const TALLY = /^\d+ \d+$/;

/** The entries of the queues of etcd's Go client: a time in nanoseconds, or a priority and a sequence number. */
const QUEUE_ENTRY = /^(\d{19}|\d{5}\/\d{16})$/;

/**
 * Whether the key shows that `prefix`, or a shorter prefix of it that ends with a `/`, is the name of a lock or recipe.
 * A rule for `prefix` would then separate its keys. Groups with longer names are not affected by the rule.
 */
export function namesGroup({ key, lease, value }: SampledKey, prefix: Uint8Array): boolean {
  // A leading `/` does not end a segment.
  for (let start = 2; start <= prefix.length; start++) {
    if (prefix[start - 1] !== SLASH) continue;
    if (Buffer.compare(key.subarray(0, start), prefix.subarray(0, start)) !== 0) return false;
    const end = key.indexOf(SLASH, start);
    // Candidates of locks and elections, and registered services, are leased keys directly under the name.
    if (end < 0 && (lease !== 0n || TALLY.test(toName(value)))) return true;
    const segment = toName(key.subarray(start, end < 0 ? key.length : end));
    if (RECIPE_SEGMENTS.has(segment) || (segment === OWNERSHIP_SEGMENT && start < prefix.length)) return true;
    if (QUEUE_ENTRY.test(toName(key.subarray(start)))) return true;
  }
  return false;
}
