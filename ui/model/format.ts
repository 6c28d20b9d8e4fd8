// Numbers, sizes, durations and times as text. The gateway sends 64-bit integers as strings and omits zeros.

export type Numeric = number | string | undefined;

export const num = (value: Numeric): number => Number(value ?? 0);

export const sum = (values: readonly Numeric[]): number => values.reduce<number>((all, value) => all + num(value), 0);

export const whole = (value: Numeric): string => Math.round(num(value)).toLocaleString('en');

export const plural = (count: Numeric, noun: string): string => `${whole(count)} ${noun}${num(count) === 1 ? '' : 's'}`;

const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** At most three significant digits and two decimals, as in 0.25, 12.3 and 1.2K. */
export const compact = (value: Numeric): string => COMPACT.format(Number(num(value).toFixed(2)));

const short = (value: number): string => String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));

export const percent = (share: number): string =>
  share > 0 && share < 0.001 ? '<0.1%' : `${Number((100 * share).toFixed(1))}%`;

export function size(bytes: Numeric): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let value = num(bytes);
  let unit = 0;
  for (; value >= 1_024 && unit < units.length - 1; unit++) value /= 1_024;
  return `${unit === 0 ? Math.round(value) : short(value)} ${units[unit]}`;
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${short(ms)} ms`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${short(ms / 1_000)} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${whole(hours / 24)} days`;
}

export const micros = (value: Numeric): string => duration(num(value) / 1_000);

export const clock = (timeMs: Numeric): string => new Date(num(timeMs)).toLocaleTimeString('en-GB');

/** The local time, with the date unless it is today. */
export function moment(timeMs: Numeric): string {
  const date = new Date(num(timeMs));
  if (date.toDateString() === new Date().toDateString()) return clock(timeMs);
  return `${date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} ${clock(timeMs)}`;
}

/** A member or lease ID as kvctl prints it. */
export const hexId = (id: string): string => BigInt(id).toString(16);
