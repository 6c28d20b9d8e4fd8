// Reads that take more than one response: paged lists and watches.

import {
  KVService,
  type RangeRequestInit,
  type RangeResponse,
  type WatchCreateRequestInit,
  WatchService,
} from '../../proto/gen/rpc.js';
import type { Connection } from './connection.js';

const PAGE_KEYS = 500;

/** Lists a range in pages, at the revision of the first page, as Kubernetes does. Throws unless it has `count` keys. */
export async function pagedList(
  connection: Connection,
  range: RangeRequestInit,
  count: number,
  onPage: (page: RangeResponse) => unknown = () => undefined,
): Promise<void> {
  let [key, revision, found] = [range.key, 0, 0];
  for (;;) {
    const page = await connection.unary(KVService.range, { ...range, key, revision, limit: PAGE_KEYS });
    if (page.count !== count - found) throw new Error(`a page counted ${page.count} keys, not ${count - found}`);
    revision ||= page.header?.revision ?? 0;
    found += page.kvs.length;
    await onPage(page);
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) break;
    key = Buffer.concat([last.key, Buffer.alloc(1)]);
  }
  if (found !== count) throw new Error(`a list returned ${found} keys, not ${count}`);
}

/** A watch that counts its events. */
export class CountingWatch {
  #events = 0;
  #isCreated = false;
  #failure: Error | undefined;
  #onChange = (): void => {};
  readonly cancel: () => void;

  constructor(connection: Connection, createRequest: WatchCreateRequestInit) {
    const stream = connection.stream(
      WatchService.watch,
      (response) => {
        if (response.canceled) this.#failure = new Error(`a watch was canceled: ${response.cancelReason}`);
        this.#isCreated ||= response.created;
        this.#events += response.events.length;
        this.#onChange();
      },
      (error) => {
        this.#failure ??= error ?? new Error('a watch ended');
        this.#onChange();
      },
    );
    stream.send({ createRequest });
    this.cancel = stream.cancel;
  }

  created(): Promise<void> {
    return this.#until(() => this.#isCreated);
  }

  /** Waits for `count` events in total. Rejects if there are more. */
  async received(count: number): Promise<void> {
    await this.#until(() => this.#events >= count);
    if (this.#events > count) throw new Error(`a watch received ${this.#events} events, not ${count}`);
  }

  #until(isDone: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onChange = () => {
        if (this.#failure !== undefined) reject(this.#failure);
        else if (isDone()) resolve();
      };
      this.#onChange();
    });
  }
}
