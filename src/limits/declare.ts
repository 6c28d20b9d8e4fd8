// How a limit is declared: its value, and either the range from which simulations draw it or the reason why they do not.
// A small cluster rarely reaches a production value, so the code behind it would otherwise go untested.

/**
 * Whole numbers, both inclusive, that a workload of a few small keys reaches. The server must also work with every
 * value between this range and the production value.
 */
export type TestRange = readonly [least: number, most: number];

/**
 * What clients notice of a value in the test range: the server `rejects` valid requests, or it `slows` so much that it
 * may not catch up. A simulation restores such a limit before it checks liveness.
 */
export type Effect = 'rejects' | 'slows';

export interface VariedLimit {
  readonly value: number;
  readonly scope: 'local' | 'shared';
  readonly range: TestRange;
  readonly effect: Effect | undefined;
}

interface FixedLimit {
  readonly value: number;
  readonly scope: 'fixed';
  readonly reason: string;
}

export type Limit = VariedLimit | FixedLimit;

/** A limit that may differ between members. It must not influence replicated state. */
export const local = (value: number, range: TestRange, effect?: Effect): Limit => ({
  value,
  scope: 'local',
  range,
  effect,
});

/** A limit on which all members must agree, so a release cannot simply change it. */
export const shared = (value: number, range: TestRange, effect?: Effect): Limit => ({
  value,
  scope: 'shared',
  range,
  effect,
});

/** A limit that simulations do not vary. */
export const fixed = (value: number, reason: string): Limit => ({ value, scope: 'fixed', reason });

export const REAL_IO = 'Only the real disk or network uses it, and simulations replace them.';
export const SETTING = 'It is the default or a bound of a setting, which tests set directly.';
export const CONTRACT = 'Clients rely on the documented value.';
export const TIMEOUT = 'Simulated faults outlast it, and a shorter one would fail a healthy cluster.';
export const NO_BRANCH = 'It scales a cost or a delay, and selects no code path.';

export function valuesOf<Name extends string>(declared: Record<Name, Limit | number>): Readonly<Record<Name, number>> {
  const entries = Object.entries<Limit | number>(declared).map(([name, limit]) => [
    name,
    typeof limit === 'number' ? limit : limit.value,
  ]);
  return Object.fromEntries(entries);
}
