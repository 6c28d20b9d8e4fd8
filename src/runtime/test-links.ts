// How the clients in a test's process follow the time that an embedded cluster skips. The application creates its own
// clients, possibly with another copy of the library, so they find the cluster by its address in a global table.

export interface SkippedTime {
  /** The sum of all skips. */
  readonly skippedMs: number;
  /** How far the clients' time of day was ahead of the real one when `revision` was written. */
  skippedMsBefore(revision: number): number;
  /** The clients' time of day, which stands still while a skip waits for timers. The clusters of 0.6 lack it. */
  wallMs?(): number;
  /** Called after each skip. */
  readonly listeners: Set<() => void>;
}

export interface LinkedSession {
  readonly lease: bigint;
  readonly alive: boolean;
  gone(): void;
}

/** A send, or the time at which a cell may have a timer or a retry. */
export interface WaitingWork {
  readonly key: string;
  /** The group and the name of its cell. */
  readonly cell: string;
  /** In milliseconds since 1970. It is 0 for a send. */
  readonly dueMs: number;
}

export interface LinkedService {
  /** Reads the first work of each lane at `revision`, or at the newest one if that is 0. It reads past the `stuck` cells. */
  waiting(
    revision: number,
    stuck: ReadonlySet<string>,
  ): Promise<{ readonly revision: number; readonly work: readonly WaitingWork[] }>;
}

/** Other releases of the library read this, so fields may only be added. */
export interface TestLink {
  readonly time: SkippedTime;
  /** The sessions that were opened through these endpoints, including those that have ended. */
  readonly sessions: Set<LinkedSession>;
  /** The services that workers serve through these endpoints. The clusters of 0.6 lack it. */
  readonly services?: Set<LinkedService>;
}

const LINKS = Symbol.for('hexkeep.testLinks');
const shared = globalThis as { [LINKS]?: Map<string, TestLink> };

/** Undefined unless an embedded cluster of this process listens at `address`. */
export const testLinkAt = (address: string): TestLink | undefined =>
  shared[LINKS]?.get(address.replace(/^localhost:/, '127.0.0.1:'));

/** Returns a function that removes the link. */
export function addTestLink(addresses: readonly string[], link: TestLink): () => void {
  shared[LINKS] ??= new Map();
  const links = shared[LINKS];
  for (const address of addresses) links.set(address, link);
  return () => {
    for (const address of addresses) links.delete(address);
  };
}
