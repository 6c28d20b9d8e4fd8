// Three hosts in network namespaces, and the faults of the links between them. The kernel applies each fault to real
// packets, inside those namespaces. No fault touches the traffic of clients.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { output } from '../../../jepsen-lite/real/network/command.js';
import type { Release } from '../../../jepsen-lite/real/network/faults.js';
import { NamespaceNetwork, PEER_PORT } from '../../../jepsen-lite/real/network/namespaces.js';
import { PeerLinks } from '../../../jepsen-lite/real/network/peer-links.js';
import { removeFolder, temporaryFolder, track } from '../../support/harness/cleanup.js';
import { ROOT } from '../../support/harness/paths.js';
import type { Address } from '../deployment.js';

export const SOURCES = join(ROOT, 'test', 'procedures', 'network');
const NAMES = ['n1', 'n2', 'n3'];
const CLIENT_PORT = 2379;

const peersOf = (name: string): string[] => NAMES.filter((other) => other !== name);

export class Hosts {
  readonly folder: string;
  readonly #network: NamespaceNetwork;
  readonly #links: PeerLinks;
  readonly #refusals: Release[] = [];

  private constructor(folder: string, network: NamespaceNetwork) {
    this.folder = folder;
    this.#network = network;
    this.#links = new PeerLinks(network);
  }

  static async create(): Promise<Hosts> {
    const folder = temporaryFolder('hosts');
    return new Hosts(folder, await NamespaceNetwork.create(NAMES, folder));
  }

  get addresses(): Required<Address>[] {
    return NAMES.map((name) => ({
      name,
      host: this.#network.host(name),
      clientPort: CLIENT_PORT,
      peerPort: PEER_PORT,
      launcher: this.#network.place(name, []),
      flags: [],
    }));
  }

  /** Compiles a C program of this folder, and resolves to its path. */
  async compile(program: 'delay' | 'slow-sync'): Promise<string> {
    const path = join(this.folder, program);
    await output('cc', ['-O2', '-Wall', '-pthread', '-o', path, join(SOURCES, `${program}.c`)]);
    return path;
  }

  /** From now on, each direction of each link delays all packets and drops some at random. */
  async degrade(delayMs: number, lossPercent: number): Promise<void> {
    const delay = await this.compile('delay');
    for (const name of NAMES) {
      const command = [delay, 'delay', this.#network.device(name), String(delayMs)];
      const [program = '', ...args] = this.#network.place(name, command);
      const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
      track(child);
      await new Promise((resolve, reject) => {
        child.stdout.once('data', resolve);
        child.once('exit', () => reject(new Error(`the packets of ${name} cannot be delayed`)));
      });
      // Packets to a peer are routed to one interface, and its replies arrive at another.
      await this.#links.run(name, 'sh', ['for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$file; done']);
      const peers = this.#peerAddresses(name);
      await this.#links.run(name, 'ip -batch -', [
        'link set delay up txqueuelen 10000',
        ...peers.map((peer) => `route add ${peer} dev delay src ${this.#network.host(name)}`),
      ]);
      await this.#links.filter(
        name,
        'loss',
        `ip saddr { ${peers} } numgen random mod 100 < ${lossPercent} counter drop`,
      );
    }
  }

  /** The number of packets that `degrade` has dropped. */
  async lostPackets(): Promise<number> {
    const counts = await Promise.all(NAMES.map((name) => this.#matches(name, 'loss')));
    return counts.reduce((a, b) => a + b);
  }

  /** Limits each direction of each link, or only of the links of the host `end`. */
  async narrow(bytesPerSecond: number, end?: string): Promise<void> {
    for (const name of NAMES) {
      const peers = peersOf(name).filter((peer) => end === undefined || end === name || end === peer);
      await this.#links.narrow(name, peers, bytesPerSecond);
    }
  }

  /** Resets the host's connections to its peers, or to one of them. New connections work at once. */
  async reset(name: string, peers = peersOf(name)): Promise<void> {
    if (!(await this.#links.reset(name, peers)))
      throw new Error(`${name} has no peer connection, or the kernel lacks CONFIG_INET_DIAG_DESTROY`);
  }

  /** Drops all packets between the host and its peers, or one of them, until `heal`. */
  async cut(name: string, peers = peersOf(name)): Promise<void> {
    await Promise.all(peers.map((peer) => this.#network.faults.cut(name, peer)));
  }

  /** Until `heal`, a firewall refuses the connections that `from` opens to `to`. */
  async refuse(from: string, to: string): Promise<void> {
    this.#refusals.push(await this.#links.refuse(from, to));
  }

  async heal(): Promise<void> {
    await this.#network.faults.heal();
    await Promise.all(this.#refusals.splice(0).map((release) => release()));
  }

  /** Close all clients first: afterwards, the hosts' addresses are no longer local. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#network.close();
    removeFolder(this.folder);
  }

  #peerAddresses(name: string): string[] {
    return peersOf(name).map((peer) => this.#network.host(peer));
  }

  async #matches(name: string, table: string): Promise<number> {
    return Number(/packets (\d+)/.exec(await this.#links.run(name, `nft list table ip ${table}`))?.[1]);
  }
}
