// What a line with a key says in an exported file.

export interface Entry {
  readonly line: number;
  /** A byte string. */
  readonly key: string;
  readonly value: Uint8Array;
  /** The revisions are those of the exported cluster, or 0. */
  readonly createRevision: number;
  readonly modRevision: number;
  /** An export has it only for a key whose version a recipe reads. Otherwise it is 0. */
  readonly version: number;
  /** The lease's ID in hexadecimal, and the seconds that it had left. */
  readonly lease: { readonly id: string; readonly ttl: number } | undefined;
}
