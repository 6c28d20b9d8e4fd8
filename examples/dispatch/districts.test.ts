import { cellToParent } from 'h3-js';
import { expect, it } from 'vitest';
import { prefixEnd, SlotMap } from '../../proto/slots.js';
import { AREAS, cityCells, VIENNA } from './city.js';
import { districtOf, isFrom, oneCellPerDistrict, tagged } from './districts.js';
import { Drivers } from './drivers.js';
import {
  assignedKey,
  BILLING,
  driverKey,
  finishedKey,
  ledgerKey,
  ownerKey,
  placeOf,
  ROUTING_RULES,
  rideKey,
  watchedPrefixes,
} from './keys.js';
import { Nearby } from './nearby.js';
import { rideStream } from './rides.js';

const cells = cityCells(80);
const map = new SlotMap(
  1,
  ROUTING_RULES.map((rule) => ({ prefix: Buffer.from(rule.replace(' +1', '')), segments: 1 })),
);

it('groups cells of every size by their H3 ancestor', () => {
  const all = AREAS.flatMap((area) => [...cityCells(200, area), ...cityCells(1_000, area)]);
  const ancestors = new Set(all.map((cell) => cellToParent(cell, 6)));
  expect(oneCellPerDistrict(all)).toHaveLength(ancestors.size);
  for (const cell of all) expect(districtOf(cell)).toBe(districtOf(cellToParent(cell, 6)));
});

it('watches only ranges that no split can divide', () => {
  for (const prefix of watchedPrefixes(cells).map((text) => Buffer.from(text)))
    expect(map.slotOfRange(prefix, prefixEnd(prefix) as Buffer)).toBeDefined();
});

it("keeps a driver's next ride if the end of the previous one is seen later", () => {
  const drivers = new Drivers(1, 1, 0, VIENNA, cells);
  const id = drivers.positions(0).free[0]?.[0] as string;
  const rides = rideStream(2, new Set(cells));
  const [first, second] = [rides.next().value, rides.next().value];
  for (const ride of [first, second]) drivers.assigned(id, ride, 0);
  drivers.finished(id, first.id);
  expect(drivers.busy).toBe(1);
  drivers.finished(id, second.id);
  expect(drivers.busy).toBe(0);
});

it('gives each district one slot for all keys of its rides', () => {
  const slots = cells.map((cell) => {
    const local = (name: string): string => tagged(districtOf(cell), name);
    const ofCell = [ownerKey, rideKey, assignedKey, finishedKey].map((keyOf) => Buffer.from(keyOf(cell, 'r')));
    const others = [driverKey(local('d')), local(ledgerKey('r', 'charge')), local(BILLING)].map((key) =>
      Buffer.from(key),
    );
    expect(ofCell.map((key) => placeOf(key)?.cell)).toEqual([cell, cell, cell, cell]);
    expect(others.map((key) => placeOf(key)?.id)).toEqual([local('d'), 'r', undefined]);
    const found = new Set([...ofCell, ...others].map((key) => map.slotOf(key)));
    expect(found.size).toBe(1);
    return [...found][0];
  });
  expect(new Set(slots).size).toBe(oneCellPerDistrict(cells).length);
});

it("prefers a district's own drivers, and takes others when those are busy", () => {
  const nearby = new Nearby();
  nearby.update(new Drivers(400, 1, 0, VIENNA, cells).positions(0).free);
  const rides = rideStream(2, new Set(cells));
  const areLocal = Array.from({ length: 400 }, () => {
    const { cell, pickup } = rides.next().value;
    return isFrom(districtOf(cell), nearby.take(pickup, districtOf(cell)) as string);
  });
  expect(areLocal.slice(0, 200).filter(Boolean).length).toBeGreaterThan(180);
  expect(areLocal).toContain(false);
});
