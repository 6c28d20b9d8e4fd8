// The sends of one cell that wait for their first attempt. Only a window of them is in memory.
//
// Invariant: each such send is in the window, or `unreadAfter` is set. A sender's later send is never in the window while its
// earlier one is unread.

import { invariant } from '../../../../errors.js';
import { textOfName } from '../../../base/bytes.js';
import { type Change, type Entry, heapBytesOf, storedBytesOf } from '../stored/entry.js';
import { parseSendKey } from '../stored/sends.js';
import { revisionOfSend, revisionOfStamp } from '../stored/stamps.js';
import type { Page } from '../worker/lane-watch.js';
import { type Arrival, Call } from './call.js';

export const WINDOW_SENDS_MAX = 256;
const WINDOW_BYTES_MAX = 512 * 1024;
/** The size of the sends is unknown before the first page. */
const FIRST_PAGE_SENDS = 16;
/** A `Call` needs about as much memory as so many entries. */
const ENTRIES_PER_CALL = 3;

export class SendLine {
  /**
   * If it is set, the store may have sends that are not in the window. All of those were stored after this revision, so a call
   * up to it need not wait for them.
   */
  unreadAfter: number | undefined;
  /** The length of the `nameOf` the prefix of the cell's sends. */
  readonly #prefixLength: number;
  readonly #arrive: (revision: number) => Arrival;
  /** By the `nameOf` their keys, in the order in which they run. */
  readonly #window = new Map<string, Call>();
  #bytes = 0;
  #pageSends = FIRST_PAGE_SENDS;
  /** The last page has had the changes up to this revision. */
  #readRevision = 0;
  /** The changes that arrive while a page is read. */
  #meanwhile: Change[] | undefined;

  constructor(prefixLength: number, hasUnread: boolean, arrive: (revision: number) => Arrival) {
    this.#prefixLength = prefixLength;
    this.unreadAfter = hasUnread ? 0 : undefined;
    this.#arrive = arrive;
  }

  get window(): ReadonlyMap<string, Call> {
    return this.#window;
  }

  get isEmpty(): boolean {
    return this.#window.size === 0 && this.unreadAfter === undefined;
  }

  get needsPage(): boolean {
    return this.#window.size === 0 && this.unreadAfter !== undefined;
  }

  get heapBytes(): number {
    return heapBytesOf(ENTRIES_PER_CALL * this.#window.size, this.#bytes);
  }

  /** Returns the send that the change has removed from the window. */
  apply(change: Change): Call | undefined {
    const { name, entry, revision } = change;
    if (this.#meanwhile !== undefined) return void this.#meanwhile.push(change);
    if (revision <= this.#readRevision) return undefined;
    const removed = this.#window.get(name);
    if (removed?.source.kind === 'send') {
      this.#bytes -= storedBytesOf(name, removed.source.entry);
      this.#window.delete(name);
    }
    if (entry === undefined || this.unreadAfter !== undefined) return removed;
    const isFull = this.#window.size >= WINDOW_SENDS_MAX || this.#bytes >= WINDOW_BYTES_MAX;
    if (isFull) this.unreadAfter = revision - 1;
    else this.#add(this.#callOf(name, entry));
    return removed;
  }

  /** Fills the empty window. `read` returns the first sends in the order of their keys. */
  async readPage(read: (limit: number) => Promise<Page>): Promise<void> {
    invariant(this.needsPage && this.#meanwhile === undefined, 'service: a page of sends is read into a window in use');
    const meanwhile: Change[] = [];
    this.#meanwhile = meanwhile;
    try {
      this.#fill(await read(this.#pageSends));
    } finally {
      this.#meanwhile = undefined;
    }
    for (const change of meanwhile) this.apply(change);
  }

  #fill({ found, more, revision }: Page): void {
    const calls = found.map(({ name, entry }) => this.#callOf(name, entry as Entry));
    for (const call of calls.sort((a, b) => a.arrival.revision - b.arrival.revision)) this.#add(call);
    const lastStamp = found.at(-1)?.name.slice(this.#prefixLength) ?? '';
    // After a restore, a stamp may be ahead of the store.
    this.unreadAfter = more ? Math.min(revisionOfStamp(lastStamp), revision) : undefined;
    this.#readRevision = revision;
    if (found.length === 0) return;
    const fitting = Math.floor((WINDOW_BYTES_MAX * found.length) / this.#bytes);
    this.#pageSends = Math.max(1, Math.min(WINDOW_SENDS_MAX, fitting));
  }

  #callOf(name: string, entry: Entry): Call {
    const { stamp, method, id } = parseSendKey(textOfName(name.slice(this.#prefixLength)));
    const arrival = this.#arrive(revisionOfSend(stamp, entry.modRevision));
    return new Call({ source: { kind: 'send', name, entry }, method, id, arrival });
  }

  #add(call: Call): void {
    const { source } = call;
    invariant(source.kind === 'send', 'service: the window of sends has got something else');
    this.#window.set(source.name, call);
    this.#bytes += storedBytesOf(source.name, source.entry);
  }

  /** Frees the window. Its sends are read again when they are needed. */
  unload(): void {
    if (this.#window.size > 0) this.unreadAfter = 0;
    this.#window.clear();
    this.#bytes = 0;
  }
}
