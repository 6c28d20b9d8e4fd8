// A network for machines without namespaces: each node reaches the others through its own proxy in this process. All
// nodes thus share one --initial-cluster, and each proxy knows both ends of its connections.

import { freePorts } from '../../../src/net/free-ports.js';
import { ClientProxies } from './client-proxies.js';
import { ConnectProxies } from './connect-proxies.js';
import type { NetworkFaults } from './faults.js';
import { CLIENTS, type Lines, OverlappingFaults } from './lines.js';
import type { Network } from './types.js';

export class ProxyNetwork implements Network, Lines {
  readonly kind = 'proxies';
  readonly faults: NetworkFaults;
  readonly doors: ClientProxies;
  readonly #ports = new Map<string, { readonly client: number; readonly peer: number }>();
  readonly #proxies = new ConnectProxies((address) =>
    [...this.#ports.keys()].find((node) => this.peerAddress(node) === address),
  );

  private constructor(folder: string) {
    this.faults = new OverlappingFaults(this);
    this.doors = new ClientProxies({ folder, addressOf: (node) => this.clientAddress(node) });
  }

  /** `folder` is the directory for the clients' Unix sockets. */
  static async create(nodes: readonly string[], folder: string): Promise<ProxyNetwork> {
    const network = new ProxyNetwork(folder);
    for (const node of nodes) await network.addNode(node);
    return network;
  }

  async addNode(node: string): Promise<void> {
    const [client, peer] = (await freePorts(2)) as [number, number];
    this.#ports.set(node, { client, peer });
    await this.#proxies.add(node);
  }

  clientAddress(node: string): string {
    return `127.0.0.1:${this.#ports.get(node)?.client}`;
  }

  peerAddress(node: string): string {
    return `127.0.0.1:${this.#ports.get(node)?.peer}`;
  }

  place(_node: string, command: readonly string[]): readonly string[] {
    return command;
  }

  environment(node: string): Readonly<Record<string, string>> {
    return this.#proxies.environment(node);
  }

  async setCut(from: string, to: string, cut: boolean): Promise<void> {
    const lines = from === CLIENTS || to === CLIENTS ? this.doors : this.#proxies;
    await lines.setCut(from, to, cut);
  }

  setDelay(from: string, to: string, ms: number): Promise<void> {
    return this.#proxies.setDelay(from, to, ms);
  }

  async close(): Promise<void> {
    await this.doors.close();
    await this.#proxies.close();
  }
}
