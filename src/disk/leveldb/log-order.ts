// Decides which of a LevelDB's logs may be replayed after a power failure.

/** The surviving operations of one log. Operations are numbered consecutively across all logs. */
export interface LogSpan {
  /** Sequence number of the first operation, or undefined if there is none. */
  readonly first: number | undefined;
  /** Sequence number after the last operation. */
  readonly next: number;
}

/**
 * Returns how many logs, oldest first, follow each other without a gap. LevelDB would read past a gap and lose writes
 * from the middle, so logs after the first gap must not be replayed.
 */
export function readableLogs(logs: readonly LogSpan[]): number {
  for (const [i, { first }] of logs.entries()) {
    // A log with a successor once had records, so if it is empty now, they are lost and there is a gap.
    if (i > 0 && first !== undefined && first !== logs[i - 1]?.next) return i;
  }
  return logs.length;
}
