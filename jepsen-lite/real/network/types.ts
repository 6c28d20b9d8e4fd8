// The network between the nodes of a real cluster.

import type { ClientProxies } from './client-proxies.js';
import type { NetworkFaults } from './faults.js';

export type NetworkKind = 'namespaces' | 'proxies';

/** The network of one cluster. */
export interface Network {
  readonly kind: NetworkKind;
  readonly faults: NetworkFaults;
  /** The `host:port` that a node listens on and advertises. */
  clientAddress(node: string): string;
  peerAddress(node: string): string;
  /** Adds a node to the network, with no faults applied to it. */
  addNode(node: string): Promise<void>;
  /** The proxies through which clients reach nodes. */
  readonly doors: ClientProxies;
  /** Wraps `command` so that it runs on the node's network. */
  place(node: string, command: readonly string[]): readonly string[];
  /** Environment variables that the node's process needs. */
  environment(node: string): Readonly<Record<string, string>>;
  close(): Promise<void>;
}

export type Availability = { readonly ok: true } | { readonly ok: false; readonly why: string };
