// Chooses the founders of a new cluster among empty nodes. Pure, so that nodes with the same view choose alike.

import type { JoinCandidate } from '../../../proto/gen/peer.js';
import { ordinalOf } from './settings.js';

/**
 * Returns the founders, with the coordinator first, or the reason why there are none yet. With `byOrdinal` the founders
 * are exactly the ordinals below the expected number, so no other set of nodes can found a cluster too.
 */
export function chooseFounders(candidates: readonly JoinCandidate[], byOrdinal: boolean): JoinCandidate[] | string {
  // A node may have an outdated setting, so the largest one counts.
  const expected = Math.max(...candidates.map((c) => c.expected));
  const isWanted = ({ name }: JoinCandidate): boolean => !byOrdinal || (ordinalOf(name) ?? expected) < expected;
  const founders = candidates.filter((c) => c.expected > 0 && isWanted(c));
  const keys = founders.flatMap(({ name, peerUrls }) => [
    byOrdinal ? `the ordinal ${ordinalOf(name)}` : `the name ${JSON.stringify(name)}`,
    ...[...new Set(peerUrls)].map((url) => `the peer URL ${url}`),
  ]);
  const shared = keys.find((key, i) => keys.indexOf(key) !== i);
  if (shared !== undefined) return `two nodes have ${shared}: check --name and --initial-advertise-peer-urls`;
  if (founders.length < expected)
    return `found ${founders.length} of the ${expected} empty members that are needed to bootstrap a cluster`;
  return founders.sort((a, b) => (a.peerUrls.join() < b.peerUrls.join() ? -1 : 1));
}
