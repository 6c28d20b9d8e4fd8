// The system calls that the shim can fail one at a time, in the order of failed-calls.h.

export const CALLS = ['open', 'read', 'write', 'sync'] as const;
export const FILE_KINDS = ['Raft log', 'LevelDB log', 'table', 'manifest', 'segment', 'small file', 'folder'] as const;

export type SystemCall = (typeof CALLS)[number];
export type FileKind = (typeof FILE_KINDS)[number];
export type ErrorName = keyof typeof import('node:os').constants.errno;

export interface Site {
  readonly call: SystemCall;
  readonly file: FileKind;
}

export interface CallFault extends Site {
  readonly error: ErrorName;
  /** 1 fails the next such call. */
  readonly nth: number;
  /** After the nth, one in this many calls fails. 0 means that none does. */
  readonly every: number;
}

/** Totals over all processes that have used the disk. `seen` includes `failed`. */
export interface CallCounts {
  readonly seen: number;
  readonly failed: number;
}

export const SITES: readonly Site[] = CALLS.flatMap((call) => FILE_KINDS.map((file) => ({ call, file })));
