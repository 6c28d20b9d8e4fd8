import { describe, expect, it, vi } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';
import { Transport } from './transport.js';

const QUIET: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => QUIET };

/** A cluster of members 1 and 2. */
class Pair {
  readonly world = new SimWorld(1);
  readonly network = new SimNetwork(this.world);
  readonly machines = new Map<string, SimNode>();
  /** The reasons that member 2 logged for refusing member 1. */
  readonly refusals: string[] = [];
  /** How often member 2 logged that member 1 is not connected. */
  absences = 0;

  /** Starts a process of a member. `up` is called when it is connected to the other member. */
  start(
    self: NodeId,
    {
      machine = `n${self}`,
      partitions = 8,
      clusterId = 7n,
      grows = false,
      up = () => {},
      removed = () => {},
    }: ProcessOptions = {},
  ): Transport {
    const warn = (fields: object, message: string): void => {
      if (message === 'cannot connect to a peer') this.absences++;
      else if (message === 'refused a peer') this.refusals.push(String((fields as { reason: string }).reason));
    };
    const node = new SimNode(machine, this.world, this.network);
    this.machines.set(machine, node);
    const runtime = node.runtime(self === 2n ? { ...QUIET, warn } : QUIET);
    const transport = new Transport(
      { self, clusterId, partitions, grows, runtime, silentTicksMax: 40 },
      {
        raft: () => {},
        call: (from, { id }) => transport.peers.get(from)?.replier(id)(undefined),
        beatFor: () => ({}),
        wantsFlush: () =>
          runtime.timers.defer(() => {
            for (const peer of transport.peers.values()) peer.flush();
          }),
        up,
        down: () => {},
        query: () => ({}),
        removed,
      },
    );
    runtime.timers.every(25, () => transport.tick(25));
    void transport.listen([`${machine}:2380`]);
    transport.add({ id: 3n - self, addresses: [`n${3n - self}:2380`] });
    return transport;
  }
}

interface ProcessOptions {
  readonly machine?: string;
  readonly partitions?: number;
  readonly clusterId?: bigint;
  readonly grows?: boolean;
  readonly up?: () => void;
  readonly removed?: () => void;
}

describe('two members', () => {
  it('do not stay connected if one closes its transport during the handshake', async () => {
    for (let afterMs = 0; afterMs < 3; afterMs += 0.05) {
      const pair = new Pair();
      const second = pair.start(2n);
      await pair.world.advance(10);
      const first = pair.start(1n);
      await pair.world.advance(afterMs);
      void first.close();
      await pair.world.advance(1_000);
      expect([afterMs, second.peers.get(1n)?.up]).toEqual([afterMs, false]);
    }
  });

  it('warn about an absent peer only while it is a member', async () => {
    const pair = new Pair();
    const second = pair.start(2n);
    await pair.world.advance(5_000);
    expect(pair.absences).toBe(1);
    second.update([], new Set([1n]));
    await pair.world.advance(120_000);
    expect(pair.absences).toBe(1);
  });

  it('connect if they have the same number of partitions', async () => {
    const pair = new Pair();
    const up = vi.fn();
    pair.start(1n, { up });
    pair.start(2n);
    await pair.world.advance(1_000);
    expect(up).toHaveBeenCalledOnce();
    expect(pair.refusals).toEqual([]);
  });

  it('remember when they first saw a process, so that only a restart prolongs an upgrade', async () => {
    const pair = new Pair();
    const up = vi.fn();
    const first = pair.start(1n);
    const peer = pair.start(2n, { up }).peers.get(1n);
    await pair.world.advance(1_000);
    const firstSeenMs = peer?.firstSeenMs ?? 0;

    pair.network.reset('n1', 'n2');
    await pair.world.advance(1_000);
    expect(peer?.reconnects).toBeGreaterThan(0);
    expect(peer?.firstSeenMs).toBe(firstSeenMs);

    await first.close();
    pair.start(1n, { machine: 'restarted' });
    await pair.world.advance(1_000);
    expect(up).toHaveBeenCalledTimes(2);
    expect(peer?.firstSeenMs).toBe(peer?.upSinceMs);
    expect(peer?.firstSeenMs).toBeGreaterThan(firstSeenMs + 1_000);
  });

  it('learn when the other started, also at a reconnection', async () => {
    const pair = new Pair();
    await pair.world.advance(1_000);
    pair.start(1n);
    await pair.world.advance(60_000);
    const second = pair.start(2n);
    await pair.world.advance(2_000);
    pair.network.reset('n1', 'n2');
    await pair.world.advance(2_000);
    const peer = second.peers.get(1n);
    expect(peer?.up).toBe(true);
    expect(second.runsSinceMs - (peer?.runsSinceMs ?? 0)).toBeCloseTo(60_000, -3);
  });

  it('do not connect if their numbers of partitions differ', async () => {
    const pair = new Pair();
    const up = vi.fn();
    pair.start(1n, { partitions: 1, up });
    pair.start(2n);
    await pair.world.advance(10_000);
    expect(up).not.toHaveBeenCalled();
    expect(pair.refusals).toEqual([
      expect.stringMatching(/^member 1 was first started with --partitions 1, member 2 with 8: /),
    ]);
  });
});

describe('a member started with flags that do not match its cluster', () => {
  it.each<[flags: string, options: ProcessOptions, reason: RegExp]>([
    [
      'a cluster of its own',
      { clusterId: 9n },
      /^cluster ID mismatch: member 1 belongs to cluster 9, member 2 to 7: .*delete its data directory/,
    ],
    [
      '--partitions auto',
      { grows: true },
      /^peer protocol mismatch: member \w+ uses version 4, member \w+ version 3: .* --partitions auto, .* restart it without --partitions/,
    ],
  ])('is told how to join: %s', async (_, options, reason) => {
    const pair = new Pair();
    pair.start(1n, options);
    pair.start(2n);
    await pair.world.advance(1_000);
    expect(pair.refusals).toEqual([expect.stringMatching(reason)]);
  });
});

describe('a member that was removed', () => {
  it.each<[by: string, self: NodeId]>([
    ['dialled it', 1n],
    ['it dialled', 2n],
  ])('is notified by the peer that %s', async (_, self) => {
    const pair = new Pair();
    const removed = vi.fn();
    const other = 3n - self;
    pair.start(other, { removed });
    const transport = pair.start(self);
    await pair.world.advance(1_000);
    transport.update([], new Set([other]));
    // The removed member is no longer dialed and may not dial for a long time, so it must be notified at once.
    await pair.world.advance(10);
    expect(removed).toHaveBeenCalledOnce();
  });
});

describe('two processes of one member, running on copies of its data', () => {
  it('do not both vote: the second is refused until the first is gone', async () => {
    const pair = new Pair();
    pair.start(2n);
    await pair.world.advance(1_000);
    const original = pair.start(1n);
    await pair.world.advance(1_000);
    const up = vi.fn();
    pair.start(1n, { machine: 'copy', up });
    await pair.world.advance(10_000);
    expect(up).not.toHaveBeenCalled();
    expect(pair.refusals).toEqual([expect.stringMatching(/^member 1 is already connected from another process: /)]);
    await original.close();
    await pair.world.advance(1_000);
    expect(up).toHaveBeenCalledOnce();
  });

  it('swap when the first stops responding', async () => {
    const pair = new Pair();
    pair.start(2n);
    await pair.world.advance(1_000);
    pair.start(1n);
    await pair.world.advance(1_000);
    pair.machines.get('n1')?.freeze();
    const up = vi.fn();
    pair.start(1n, { machine: 'other', up });
    await pair.world.advance(4_000);
    expect(up).toHaveBeenCalledOnce();
  });
});
