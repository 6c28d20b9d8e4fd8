// Faults that the kernel applies to the TCP connections between nodes, inside the nodes' network namespaces. None of
// them touches the traffic of clients.

import { output } from './command.js';
import type { Release } from './faults.js';
import { type NamespaceNetwork, PEER_PORT } from './namespaces.js';
import type { Availability } from './types.js';

/** The buffer in front of a narrow link holds this much traffic, and drops the rest. */
const QUEUE_SECONDS = 0.2;

export class PeerLinks {
  readonly #network: NamespaceNetwork;

  constructor(network: NamespaceNetwork) {
    this.#network = network;
  }

  /** Whether the kernel can shape and refuse traffic. Call it before `node` starts. */
  async available(node: string): Promise<Availability> {
    try {
      for (const release of [await this.narrow(node, [node], 1e6), await this.refuse(node, node)]) await release();
      return { ok: true };
    } catch (error) {
      return { ok: false, why: (error as Error).message };
    }
  }

  /** Limits what `node` sends to each of `peers`. Rejects if the node has such a limit already. */
  async narrow(node: string, peers: readonly string[], bytesPerSecond: number): Promise<Release> {
    const device = `dev ${this.#network.device(node)}`;
    const classes = peers.flatMap((peer, i) => [
      `class add ${device} parent 1: classid 1:${i + 1} htb rate ${bytesPerSecond}bps burst 16k cburst 16k`,
      `qdisc add ${device} parent 1:${i + 1} bfifo limit ${Math.round(bytesPerSecond * QUEUE_SECONDS)}`,
      `filter add ${device} parent 1: protocol ip u32 match ip dst ${this.#network.host(peer)} flowid 1:${i + 1}`,
    ]);
    await this.run(node, 'tc -batch -', [`qdisc add ${device} root handle 1: htb`, ...classes]);
    let released: Promise<unknown> | undefined;
    return async () => {
      released ??= this.run(node, `tc qdisc del ${device} root`);
      await released;
    };
  }

  /**
   * Resets the connections between `node` and `peers`. New connections work at once. Resolves to false if there was
   * none, or if the kernel lacks CONFIG_INET_DIAG_DESTROY.
   */
  async reset(node: string, peers: readonly string[]): Promise<boolean> {
    // An empty filter would match the connections of clients.
    if (peers.length === 0) return false;
    const filter = peers.map((peer) => `dst ${this.#network.host(peer)}`).join(' or ');
    return (await this.run(node, `ss --kill --tcp --numeric --no-header state established ${filter}`)) !== '';
  }

  /** A firewall refuses the connections that `from` opens to `to`. It replaces an earlier refusal by `to`. */
  async refuse(from: string, to: string): Promise<Release> {
    const rule = `ip saddr ${this.#network.host(from)} tcp dport ${PEER_PORT} tcp flags == syn reject with tcp reset`;
    await this.filter(to, 'refuse', rule);
    return () => this.filter(to, 'refuse', '');
  }

  /** Replaces the rule of a table that filters incoming packets. */
  async filter(node: string, table: string, rule: string): Promise<void> {
    await this.run(node, 'nft -f -', [
      `table ip ${table} { chain input { type filter hook input priority 0; }; }`,
      `flush table ip ${table}`,
      rule && `add rule ip ${table} input ${rule}`,
    ]);
  }

  /** Runs a command in the node's namespace, with lines of input. */
  run(node: string, command: string, input: readonly string[] = []): Promise<string> {
    const [program = '', ...args] = this.#network.place(node, command.split(' '));
    return output(program, args, `${input.join('\n')}\n`);
  }
}
