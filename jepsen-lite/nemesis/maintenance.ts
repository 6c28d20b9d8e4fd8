// Maintenance operations that overlap on one member, in simulated and in real clusters. Any of them may fail under other
// faults. What they must not do is change data, which the workloads and the comparison of the members detect.

import type { Client } from '../../src/client/index.js';
import type { SimRandom } from '../runtime/random.js';

/** Number of revisions that a compaction retains. */
const KEPT_REVISIONS = 40;
const PAUSE_MS_MAX = 600;
/** The operations of one burst start within this time, so that they overlap at varying stages. */
const STAGGER_MS_MAX = 8;
const SHARE = 0.6;

export interface Maintained {
  /** A client that is connected to this member only. */
  readonly client: Client;
  sleep(ms: number): Promise<void>;
  /** Does nothing if the member's disk is not encrypted. */
  rotateKey(newOperatorKey: boolean): void;
}

type Operation = (member: Maintained, random: SimRandom) => Promise<unknown>;

const defragment: Operation = ({ client }) => client.maintenance.defragment();

const OTHERS: readonly Operation[] = [
  async ({ client }) => {
    const revision = ((await client.maintenance.status()).header?.revision ?? 0) - KEPT_REVISIONS;
    if (revision > 1) await client.kv.compact(revision);
  },
  async ({ client }) => {
    for await (const _piece of client.maintenance.snapshot());
  },
  ({ client }) => client.maintenance.hashKv(),
  async (member, random) => member.rotateKey(random.float() < 0.5),
];

/**
 * Runs bursts until the returned function is called. A burst has two defragmentations and up to two of each other
 * operation.
 */
export function maintain(member: Maintained, random: SimRandom): () => void {
  let isOn = true;
  const start = async (operation: Operation): Promise<void> => {
    await member.sleep(random.float() < 0.5 ? 0 : random.float() * STAGGER_MS_MAX);
    if (isOn) await operation(member, random).catch(() => {});
  };
  void (async () => {
    while (isOn) {
      const others = [...OTHERS, ...OTHERS].filter(() => random.float() < SHARE);
      await Promise.all([defragment, defragment, ...others].map(start));
      if (isOn) await member.sleep(1 + random.below(PAUSE_MS_MAX));
    }
  })();
  return () => {
    isOn = false;
  };
}
