// The order in which leases that wait for their end are served. A session that ends during a mass expiry must not wait
// for it, and differs from those leases by fewer keys or a shorter TTL. So the queue serves in rotation the lease with
// the fewest keys, the one with the shortest TTL, and the oldest one. Invariant: the oldest lease is served within three
// steps, so none starves.

/** What decides a lease's place in the queue. */
export interface Rank {
  readonly keys: number;
  readonly ttlMs: number;
}

interface Link<T> {
  readonly item: T;
  /** Increases with each item. */
  readonly arrival: number;
  next: Link<T> | undefined;
}

/** Leases of about the same size and TTL, oldest first. It is never empty. */
interface Line<T> {
  readonly id: string;
  readonly sizeClass: number;
  readonly ttlClass: number;
  first: Link<T>;
  last: Link<T>;
}

type Order = (a: Line<unknown>, b: Line<unknown>) => number;

const ORDERS: readonly Order[] = [
  (a, b) => a.sizeClass - b.sizeClass || a.ttlClass - b.ttlClass,
  (a, b) => a.ttlClass - b.ttlClass || a.sizeClass - b.sizeClass,
  (a, b) => a.first.arrival - b.first.arrival,
];

/** Numbers that differ by a factor of 1.5 are in different classes. */
const classOf = (value: number): number => Math.floor(2 * Math.log2(value + 1));

export class EndQueue<T> {
  readonly #lines = new Map<string, Line<T>>();
  #arrivals = 0;
  #step = 0;

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  push(item: T, { keys, ttlMs }: Rank): void {
    const [sizeClass, ttlClass] = [classOf(keys), classOf(ttlMs)];
    const id = `${sizeClass} ${ttlClass}`;
    const link: Link<T> = { item, arrival: this.#arrivals++, next: undefined };
    const line = this.#lines.get(id);
    if (line === undefined) {
      this.#lines.set(id, { id, sizeClass, ttlClass, first: link, last: link });
      return;
    }
    line.last.next = link;
    line.last = link;
  }

  /** The item that `shift` would return now. */
  peek(): T | undefined {
    return this.#nextLine()?.first.item;
  }

  shift(): T | undefined {
    const line = this.#nextLine();
    if (line === undefined) return undefined;
    const { item, next } = line.first;
    if (next === undefined) this.#lines.delete(line.id);
    else line.first = next;
    this.#step = (this.#step + 1) % ORDERS.length;
    return item;
  }

  #nextLine(): Line<T> | undefined {
    const order = ORDERS[this.#step] as Order;
    let best: Line<T> | undefined;
    for (const line of this.#lines.values()) if (best === undefined || order(line, best) < 0) best = line;
    return best;
  }
}
