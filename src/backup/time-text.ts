/** Formats a wall time for a message. The formatter is not kept, because loading its data would slow every start. */
export const timeText = (ms: number): string =>
  `${new Intl.DateTimeFormat('sv-SE', { timeZone: 'UTC', dateStyle: 'short', timeStyle: 'medium' }).format(ms)} UTC`;
