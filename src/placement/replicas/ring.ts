// The consistent-hash ring that breaks ties in replica placement.

import { createHash } from 'node:crypto';
import { firstIndex } from '../../collections.js';
import type { NodeId } from '../../raft/raft-types.js';

/** Ring points per member: enough that the members' shares differ by only a few per cent. */
export const POINTS_PER_MEMBER = 128;

export interface RingPoint {
  /** In [0, 2^32). */
  readonly at: number;
  readonly member: NodeId;
}

const hash = (text: string): number => createHash('sha1').update(text).digest().readUInt32BE(0);

/** Cache of ring points by member. Every placement decision builds a ring, usually from the same members. */
const recent = new Map<NodeId, readonly RingPoint[]>();
const RECENT_MAX = 64;

function pointsOf(member: NodeId): readonly RingPoint[] {
  const known = recent.get(member);
  if (known !== undefined) return known;
  const points = Array.from({ length: POINTS_PER_MEMBER }, (_, i) => ({
    at: hash(`${member.toString(16)}/${i}`),
    member,
  }));
  if (recent.size >= RECENT_MAX) recent.clear();
  recent.set(member, points);
  return points;
}

/**
 * A consistent-hash ring of members (Karger et al. 1997). Each member has many points on the ring and each partition
 * has one. A partition prefers members in the order of their points after its own. Adding or removing a member does not
 * reorder the others.
 */
export class Ring {
  readonly points: readonly RingPoint[];
  readonly #members: number;

  constructor(members: readonly NodeId[]) {
    this.#members = members.length;
    this.points = members.flatMap(pointsOf).sort((a, b) => a.at - b.at || (a.member < b.member ? -1 : 1));
  }

  /** A partition's position on the ring. */
  static positionOf(partition: number): number {
    return hash(`partition ${partition}`);
  }

  /** All members, in this partition's order of preference. */
  order(partition: number): NodeId[] {
    const start = this.#firstAt(Ring.positionOf(partition));
    const found = new Set<NodeId>();
    for (let i = 0; i < this.points.length && found.size < this.#members; i++) {
      found.add((this.points[(start + i) % this.points.length] as RingPoint).member);
    }
    return [...found];
  }

  #firstAt(position: number): number {
    return firstIndex(0, this.points.length, (i) => (this.points[i] as RingPoint).at >= position);
  }
}
