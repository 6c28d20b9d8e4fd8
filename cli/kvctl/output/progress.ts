// A progress bar for long operations. It is drawn on standard error, and only if that is a terminal.

import { Presets, SingleBar } from 'cli-progress';

export interface Progress {
  /** Sets how much is done. Pass `total` whenever it is known or its estimate changes. */
  update(done: number, total?: number): void;
}

export type ProgressUnit = 'bytes' | 'keys' | 'revisions' | 'seconds' | 'percent';

const MiB = 1024 * 1024;

function amountOf(value: number, unit: ProgressUnit): string {
  // The bar shows the percentage itself.
  if (unit === 'percent') return '';
  return unit === 'bytes' ? `${(value / MiB).toFixed(1)} MiB` : `${value.toLocaleString('en-US')} ${unit}`;
}

/** Runs `work` with a progress bar, which is erased when it ends. */
export async function withProgress<T>(
  label: string,
  unit: ProgressUnit,
  work: (progress: Progress) => Promise<T>,
  stream: NodeJS.WriteStream = process.stderr,
): Promise<T> {
  if (stream.isTTY !== true) return work({ update: () => {} });
  // Leave the cursor and line wrapping alone, because an interrupted command could not restore them.
  const options = { stream, clearOnComplete: true, hideCursor: false, linewrap: true, barsize: 30 };
  const bar = new SingleBar({ ...options, format: '{label} {bar} {percentage}%  {amount}' }, Presets.shades_classic);
  bar.start(1, 0, { label, amount: amountOf(0, unit) });
  let knownTotal = 0;
  try {
    return await work({
      update: (done, total = knownTotal) => {
        knownTotal = total;
        if (total > 0) bar.setTotal(total);
        bar.update(Math.min(done, total), { amount: amountOf(done, unit) });
      },
    });
  } finally {
    bar.stop();
  }
}
