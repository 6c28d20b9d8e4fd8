import { expect, it } from 'vitest';
import { targetOf } from './assignment.js';

const partitions = Array.from({ length: 12 }, (_, i) => i + 1);

it.each([
  { members: 6, replicationFactor: 3, most: 1 },
  { members: 9, replicationFactor: 5, most: 2 },
  { members: 12, replicationFactor: 5, most: 2 },
  { members: 12, replicationFactor: 7, most: 3 },
])('$replicationFactor voters on $members members spread again after a zone outage', (shape) => {
  const { members, replicationFactor, most } = shape;
  const places = Array.from({ length: members }, (_, i) => ({ id: BigInt(i + 1), zone: `zone${i % 3}` }));
  const zoneOf = new Map(places.map(({ id, zone }) => [id, zone]));
  const fullest = (target: Map<number, bigint[]>): number =>
    Math.max(
      ...[...target.values()].flatMap((ids) =>
        ids.map((a) => ids.filter((b) => zoneOf.get(a) === zoneOf.get(b)).length),
      ),
    );
  let current = targetOf({ partitions, replicationFactor, places, current: new Map() });
  for (const lost of ['zone0', 'zone1', 'zone2']) {
    current = targetOf({ partitions, replicationFactor, places: places.filter(({ zone }) => zone !== lost), current });
    expect(fullest(current)).toBeGreaterThan(most);
    current = targetOf({ partitions, replicationFactor, places, current });
    expect(fullest(current)).toBe(most);
  }
});
