// How a limit is declared: its value, and either the range from which simulations draw it or the reason why they do not.
// A small cluster rarely reaches a production value, so the code behind it would otherwise go untested.

/**
 * Whole numbers, both inclusive, that a workload of a few small keys reaches. The server must also work with every
 * value between this range and the production value.
 */
export type TestRange = readonly [least: number, most: number];

/**
 * What clients notice of a value in the test range: the server `rejects` valid requests, or it `slows` so much that it
 * may not catch up. A simulation restores such a limit, if it is local, before it checks liveness.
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
export const CONTRACT = 'Clients rely on the value.';
export const TIMEOUT = 'It is a timeout. Faults test it, and a short one would fail a healthy cluster.';
export const NO_BRANCH = 'It scales a cost or a delay, and selects no code path.';
export const REPORTING = 'It only shapes a log, a metric or a report, which no random workload checks.';
export const SAFETY = 'A guarantee rests on this margin, so a smaller one would cause true anomalies.';
export const POLICY =
  'It decides when to start an operation, which the tests of that operation bring about themselves.';

export function valuesOf<Name extends string>(declared: Record<Name, Limit>): Readonly<Record<Name, number>> {
  const entries = Object.entries<Limit>(declared).map(([name, { value }]) => [name, value]);
  return Object.fromEntries(entries);
}
