// Gives each simulated machine its own limits, although they all read one `limits` object. An event runs on one machine,
// and its promise callbacks run before the next event, so it is enough to switch the values when an event starts.

import { type LimitName, limits } from '../../src/limits.js';

export type TightLimits = Partial<Record<LimitName, number>>;

/** The limits that differ between members, and their values for each member in that order. */
let names: readonly LimitName[] = [];
let rows: readonly (readonly number[])[] = [];
let current: readonly number[] | undefined;

/** Where a member has no value, it gets the one that is in effect now. */
export function setMemberLimits(members: readonly TightLimits[]): void {
  names = [...new Set(members.flatMap((member) => Object.keys(member) as LimitName[]))];
  rows = members.map((member) => names.map((name) => member[name] ?? limits[name]));
  current = undefined;
  enterMember(0);
}

/** Sets limits for all members. */
export function setLimits(values: TightLimits): void {
  rows = rows.map((row) => names.map((name, i) => values[name] ?? (row[i] as number)));
  current = undefined;
  Object.assign(limits, values);
}

/** Puts the limits of a member into effect. If there are more machines than sets of limits, the sets repeat. */
export function enterMember(index: number): void {
  if (rows.length === 0) return;
  const row = rows[index % rows.length] as readonly number[];
  if (row === current) return;
  for (let i = 0; i < row.length; i++) {
    if (row[i] !== current?.[i]) (limits as TightLimits)[names[i] as LimitName] = row[i] as number;
  }
  current = row;
}

/** Whether every member has this value of the limit. */
export function isLimitEverywhere(name: LimitName, value: number): boolean {
  const at = names.indexOf(name);
  return at < 0 ? limits[name] === value : rows.every((row) => row[at] === value);
}
