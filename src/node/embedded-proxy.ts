// The connections of one client to an embedded cluster. Faults are injected into TCP, so the client may come from any
// package, language or process.

import { Code } from '../errors.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import type { TcpRelay } from '../net/tcp-relay.js';
import type { CallRecord } from '../rpc/call-record.js';
import type { MethodInfo } from '../server/method-info.js';

/** Endpoints for one client, whose connections a test can break. It is closed with its cluster. */
export interface ClientProxy {
  /** `host:port` for every node. Pass these to the client instead of the cluster's own. */
  readonly endpoints: readonly string[];
  /** Closes the client's connections, and refuses new ones until `reconnect`. */
  disconnect(): void;
  /** Accepts connections again. The client library notices that within about a second. */
  reconnect(): void;
  /**
   * Lets the cluster apply the client's next put, delete or transaction that may write a key under `prefix`, and closes
   * its connection instead of delivering the response. Resolves when that has happened, so await it after the write.
   */
  loseResponse(prefix?: string): Promise<void>;
}

export class RelayProxy implements ClientProxy {
  readonly endpoints: readonly string[];
  /** By the index of the node. */
  readonly #relays: readonly TcpRelay[];
  readonly #losses = new Set<{ readonly prefix: Buffer; readonly resolve: () => void }>();

  constructor(relays: readonly TcpRelay[]) {
    this.#relays = relays;
    this.endpoints = relays.map(({ address }) => address);
  }

  get isConnected(): boolean {
    return this.#relays.every(({ isRefusing }) => !isRefusing);
  }

  disconnect(): void {
    for (const relay of this.#relays) {
      relay.isRefusing = true;
      relay.drop();
    }
  }

  reconnect(): void {
    for (const relay of this.#relays) relay.isRefusing = false;
  }

  async loseResponse(prefix = ''): Promise<void> {
    if (typeof prefix !== 'string') throw new TypeError('prefix: give a string');
    await new Promise<void>((resolve) => this.#losses.add({ prefix: Buffer.from(prefix), resolve }));
  }

  /** A node reports a call in the tick in which it sends the end of the response, so no relay has read that yet. */
  completed(node: number, { code, request, caller }: CallRecord, method: MethodInfo<unknown>): void {
    if (this.#losses.size === 0 || code !== Code.ok || request === undefined || !method.isBulk) return;
    const written = method.keys(request).filter(({ access }) => access === 'write');
    const loss = [...this.#losses].find(({ prefix }) =>
      written.some(
        ({ key, rangeEnd }) => prefix.equals(key.subarray(0, prefix.length)) || rangeContains(key, rangeEnd, prefix),
      ),
    );
    if (loss === undefined || !this.#relays[node]?.drop(caller.peer)) return;
    this.#losses.delete(loss);
    loss.resolve();
  }

  close(): void {
    for (const relay of this.#relays) relay.close();
  }
}
