// Grows the cluster while rides are dispatched: nodes join, and partitions are split until there is one per node. A
// cluster also splits busy partitions automatically, but a run is too short for that.

import type { LocalCluster, LocalMember } from '../../cli/kvctl/commands/local/cluster/local-cluster.js';
import { PartitionsService, RoutingService } from '../../proto/gen/hexkeep.js';
import type { Client } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import type { CityLines } from './lines.js';
import { type Ring, ringOf } from './ring.js';
import { retried } from './waiting.js';

const RETRY_MS = 200;
/** How long a split or a join may make no progress. It may have to wait for a node that is down. */
const STALL_MS = 60_000;

export interface GrowthOptions {
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly lines: CityLines;
  readonly cells: readonly string[];
  readonly say: (line: string) => void;
  /** Called when a new node is ready. */
  readonly joined: (node: LocalMember) => void;
}

export class Growth {
  readonly #options: GrowthOptions;
  /** The keys that the current migration has moved. */
  #keysMoved = 0;

  constructor(options: GrowthOptions) {
    this.#options = options;
  }

  /**
   * Adds `nodes` nodes and splits partitions, at least once. No further split starts after the monotonic time
   * `untilMs`. Rejects if a step makes no progress.
   */
  async run(nodes: number, untilMs: number): Promise<void> {
    // Splits first, so that each new node has a replica to take over.
    await this.#split(await this.#ring());
    for (let i = 0; i < nodes; i++) await this.#join();
    while (performance.now() < untilMs) {
      const ring = await this.#ring();
      // Waits while replicas move to the new nodes, because a concurrent key migration would slow both down.
      if (ring.isMoving) await pause(RETRY_MS);
      else if (!(await this.#split(ring))) return;
    }
  }

  async #join(): Promise<void> {
    const { cluster, client, lines, say, joined } = this.#options;
    const node = await cluster.join(async ({ name, clientUrl, peerUrl }) => {
      await lines.listens(name, clientUrl);
      await lines.listens(name, peerUrl);
      await lines.connect(name);
      await this.#retry(`adding ${name}`, async () => {
        // An earlier attempt may have succeeded although its response was lost.
        const members = await client.cluster.members();
        if (!members.some(({ peerURLs }) => peerURLs.includes(peerUrl))) await client.cluster.add([peerUrl]);
      });
    }, STALL_MS);
    joined(node);
    say(`${node.name} joined the cluster`);
  }

  /**
   * Moves half of the largest partition to an empty one. Resolves to false without splitting if there is already one
   * non-empty partition per node, or if no partition is empty.
   */
  async #split({ holdings, spare, nodes }: Ring): Promise<boolean> {
    const { client, say } = this.#options;
    const [fullest] = [...holdings].sort((a, b) => b.cells - a.cells);
    const [to] = spare;
    if (fullest === undefined || to === undefined || holdings.length >= nodes) return false;
    const from = fullest.partition;
    const beganMs = performance.now();
    const after = await this.#retry(`splitting partition ${from}`, async () => {
      // A split is refused while a node is down, and may have started despite an error, so success is determined by
      // reading the partition layout again.
      const refusal = await client.call(PartitionsService.split, { from, to, noWait: true }, 'write').then(
        () => undefined,
        (error: Error) => error,
      );
      const ring = await this.#ring();
      if (ring.holdings.length === holdings.length) throw refusal ?? new Error('the split has not happened');
      return ring;
    });
    const moved = after.holdings.find(({ partition }) => partition === to)?.cells ?? 0;
    say(
      `partition ${from} was split: ${moved} of its ${fullest.cells} cells moved to partition ${to} in ${since(beganMs)}`,
    );
    return true;
  }

  /** Waits until no keys are migrating, and returns the current partition layout. */
  #ring(): Promise<Ring> {
    const { client, cells } = this.#options;
    return this.#retry('waiting for key migration', async () => {
      const { pending, keysMoved } = await client.call(RoutingService.list, {}, 'read');
      this.#keysMoved = keysMoved;
      if (pending) throw new Error('keys are still moving');
      const ring = await ringOf(client, cells);
      if (ring.isStale) throw new Error('a node has not applied the split yet');
      return ring;
    });
  }

  /** Steps fail while nodes are down or the cluster is busy with rides. */
  #retry<T>(what: string, action: () => Promise<T>): Promise<T> {
    const progress = (): number => this.#options.cluster.otherProgress() + this.#keysMoved;
    return retried(what, action, { progress, stallMs: STALL_MS, pollMs: RETRY_MS });
  }
}

const since = (beganMs: number): string => `${((performance.now() - beganMs) / 1_000).toFixed(1)} s`;
