import { type Client, op, when } from '../../src/client/index.js';
import { checkChains } from '../checkers/chains.js';
import type { Json } from '../history/types.js';
import { NoEffect, observed, operate, settled, textOf } from './operate.js';
import type { Workload } from './types.js';

const WORKERS = 5;
const CHAINS = 3;
/**
 * The sequence of writes in which each updates two keys, which usually lie in different partitions if there are
 * several.
 */
const PAIRED_CHAIN = 0;
/**
 * Delay before a write is resent with the same idempotency key. It models another process that takes over the write.
 */
const REPEATED_AFTER_MS = 300;
/** Every n-th two-key write has a false condition and must not be applied. */
const REFUSED_EVERY = 4;

const keyOf = (chain: number): string => `repeat-${chain}/x`;
const pairOf = (chain: number): string[] => [keyOf(chain), `repeat-twin-${chain}/x`];
const shownBy = (kv: { readonly value: Uint8Array } | undefined): string | null => (kv ? textOf(kv.value) : null);

export const repeat: Workload = {
  name: 'repeat',
  what: 'writes that the library retries until their outcome is known: none is applied twice',
  create(world) {
    const clients = Array.from({ length: WORKERS }, (_, i) => world.client(`c${i}`, { retryWrites: true }));
    let next = 0;

    /**
     * Sends a transaction whose condition is false, makes the condition true, and retries with the same idempotency
     * key. The first response must stand; the checker reports the value if it ever appears.
     */
    const refused = async ({ kv }: Client, chain: number, value: string): Promise<Json> => {
      const condition = `repeat-condition-${value}/x`;
      const puts = pairOf(chain).map((key) => op.put(key, value));
      const attempt = () =>
        kv
          .txn()
          .if(when.exists(condition))
          .do(...puts)
          .commit({ idempotencyKey: condition });
      const { succeeded } = await attempt();
      await kv.put(condition, '');
      await world.sleep(REPEATED_AFTER_MS);
      await attempt();
      throw new NoEffect(succeeded ? 'the condition held too early' : 'the condition did not hold');
    };

    return {
      workers: WORKERS,
      prepare: async () => {},
      async step(worker) {
        const chain = world.random.below(CHAINS);
        const value = String(next++);
        const client = clients[worker.number] as Client;
        const input = { chain, value };
        await operate(world, worker, 'replace', input, 'write', async (): Promise<Json> => {
          if (chain === PAIRED_CHAIN && next % REFUSED_EVERY === 0) return refused(client, chain, value);
          if (chain === PAIRED_CHAIN) return { ...input, ...(await replaceBoth(client, chain, value)) };
          const { prevKv, revision } = await client.kv.put(keyOf(chain), value, { prevKv: true });
          return { ...input, revision, replaced: shownBy(prevKv) };
        });
        await world.sleep(world.random.below(40));
      },
      /** Records each chain's last value and its number of writes. */
      async finish() {
        for (let chain = 0; chain < CHAINS; chain++) {
          const kv = await settled(world, () => (clients[0] as Client).kv.get(keyOf(chain)));
          observed(world, WORKERS, 'last', { chain, last: shownBy(kv), count: kv?.version ?? 0 });
        }
      },
      check: (history) => [checkChains(history)],
    };
  },
};

async function replaceBoth({ kv }: Client, chain: number, value: string) {
  const puts = pairOf(chain).map((key) => op.put(key, value, { prevKv: true }));
  const { header, responses } = await kv
    .txn()
    .do(...puts)
    .commit();
  const [replaced = null, other] = responses.map(({ responsePut }) => shownBy(responsePut?.prevKv));
  // Both keys are always written together. If they differ, return a value that the checker will reject.
  return { revision: header?.revision ?? 0, replaced: replaced === other ? replaced : `${replaced}/${other}` };
}
