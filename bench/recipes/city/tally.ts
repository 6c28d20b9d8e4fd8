// What the processes of the city have observed in some period.

const noCounts = () => ({
  reportsSent: 0,
  sendsRun: 0,
  timersRun: 0,
  /** Runs of methods beyond the first of each call. */
  repeatedRuns: 0,
  requests: 0,
  ignoredOffers: 0,
  silences: 0,
  cancelled: 0,
  finished: 0,
});

/** It is plain data, because it travels between processes. */
export interface Tally {
  readonly counts: ReturnType<typeof noCounts>;
  /** The number of failures by their description. */
  readonly failures: Record<string, number>;
  readonly offerMs: number[];
  readonly timerLateMs: number[];
}

export const emptyTally = (): Tally => ({ counts: noCounts(), failures: {}, offerMs: [], timerLateMs: [] });

export function countFailure({ failures }: Tally, what: string, error: unknown): void {
  // Without their IDs, errors of one kind have one description.
  const description = `${what}: ${String(error).replace(/"[^"]*"/g, '"…"')}`;
  failures[description] = (failures[description] ?? 0) + 1;
}

export const failuresOf = ({ failures }: Tally): number => Object.values(failures).reduce((sum, n) => sum + n, 0);

export function addTally(sum: Tally, part: Tally): void {
  for (const name of Object.keys(sum.counts) as (keyof Tally['counts'])[]) sum.counts[name] += part.counts[name];
  for (const [description, count] of Object.entries(part.failures))
    sum.failures[description] = (sum.failures[description] ?? 0) + count;
  for (const ms of part.offerMs) sum.offerMs.push(ms);
  for (const ms of part.timerLateMs) sum.timerLateMs.push(ms);
}
