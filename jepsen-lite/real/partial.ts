// Partial network faults in real clusters: links that are unstable, narrow, broken, or can be dialed from one side only.

import { setTimeout } from 'node:timers/promises';
import { shuffled } from '../nemesis/partitions.js';
import { counted } from '../report/format.js';
import type { SimRandom } from '../runtime/random.js';
import type { Release } from './network/faults.js';
import type { Going } from './rules.js';
import type { Target } from './target.js';

export type PartialKind = 'repeatedResets' | 'narrowLinks' | 'stalls' | 'cutLink' | 'oneSidedDials';

/** The nodes in random order. */
type Nodes = readonly [one: string, peer: string, ...others: string[]];
/** Resolves early when the fault ends. */
type Wait = (ms: number) => Promise<void>;

/** Runs `step` until the returned function is called, which resolves to how often `step` has had an effect. */
function repeat(what: string, step: (wait: Wait) => Promise<boolean>): () => Promise<string> {
  const stop = new AbortController();
  const wait: Wait = (ms) => setTimeout(ms, undefined, { signal: stop.signal }).catch(() => {});
  let count = 0;
  const repeating = (async (): Promise<void> => {
    while (!stop.signal.aborted) if (await step(wait)) count++;
  })();
  // The end of the fault reports the error.
  repeating.catch(() => {});
  return async () => {
    stop.abort();
    await repeating;
    return `: ${counted(count, what)}`;
  };
}

async function releaseAll(releases: readonly Release[]): Promise<string> {
  await Promise.all(releases.map((release) => release()));
  return '';
}

type Begin = (target: Target, nodes: Nodes, random: SimRandom) => Promise<Going | undefined>;

const BEGIN: Readonly<Record<PartialKind, Begin>> = {
  async repeatedResets({ links }, [one, ...peers], random) {
    if (links === undefined) return undefined;
    const everyMs = 200 + random.below(1_300);
    const end = repeat('reset', async (wait) => {
      const wasReset = await links.reset(one, peers);
      await wait(everyMs);
      return wasReset;
    });
    return { what: `${one}, every ${everyMs} ms`, end };
  },

  async narrowLinks({ links }, [one, ...peers], random) {
    if (links === undefined) return undefined;
    const kBPerSecond = Math.round(500 * 8 ** random.float());
    const narrow = (from: string, to: readonly string[]) => links.narrow(from, to, 1_000 * kBPerSecond);
    const releases = await Promise.all([narrow(one, peers), ...peers.map((peer) => narrow(peer, [one]))]);
    return { what: `${one}, to ${kBPerSecond} kB/s`, end: () => releaseAll(releases) };
  },

  async stalls({ network }, [one, ...peers], random) {
    if (network === undefined) return undefined;
    const stallMs = 100 + random.below(2_400);
    const end = repeat('stall', async (wait) => {
      const releases = await Promise.all(peers.map((peer) => network.cut(one, peer)));
      await wait(stallMs);
      await releaseAll(releases);
      await wait(300 + random.below(2_000));
      return true;
    });
    return { what: `${one}, for ${stallMs} ms each`, end };
  },

  async cutLink({ network }, [one, peer]) {
    if (network === undefined) return undefined;
    const release = await network.cut(one, peer);
    return { what: `${one}|${peer}`, end: () => releaseAll([release]) };
  },

  async oneSidedDials(target, [one, peer], random) {
    const release = await target.links?.refuse(one, peer);
    if (release === undefined) return undefined;
    const resets = await BEGIN.repeatedResets(target, [one, peer], random);
    return { what: `${one} cannot dial ${peer}`, end: async () => (await resets?.end().finally(release)) ?? '' };
  },
};

export const isPartialFault = (kind: string): kind is PartialKind => kind in BEGIN;

export class PartialFaults {
  readonly #target: Target;
  readonly #open = new Set<PartialKind>();

  constructor(target: Target) {
    this.#target = target;
  }

  /** Skips a fault while another of its kind lasts. Two cut links, for example, could isolate a node. */
  async begin(kind: PartialKind, random: SimRandom): Promise<Going | undefined> {
    const [one, peer, ...others] = shuffled(this.#target.names, random);
    if (one === undefined || peer === undefined || this.#open.has(kind)) return undefined;
    const going = await BEGIN[kind](this.#target, [one, peer, ...others], random);
    if (going === undefined) return undefined;
    this.#open.add(kind);
    return { what: going.what, end: () => going.end().finally(() => this.#open.delete(kind)) };
  }
}
