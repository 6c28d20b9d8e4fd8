import type { Client } from '../../src/client/index.js';
import { checkSet } from '../checkers/set.js';
import { lastWorker, operate, textOf, workload } from './operate.js';
import type { Worker } from './types.js';

const PREFIX = 'set/';
/** Small, so that a read takes several pages of one revision. */
const PAGE_KEYS = 23;

export const set = workload(
  'set',
  'elements are added and read with pagination: none is lost or invented',
  4,
  (world, clients) => {
    let next = 0;
    const read = (worker: Worker, { kv }: Client) =>
      operate(world, worker, 'read', null, 'read', async () => {
        const found: number[] = [];
        for await (const { key } of kv.scan(PREFIX, { pageKeys: PAGE_KEYS }))
          found.push(Number(textOf(key).slice(PREFIX.length)));
        return found;
      });
    return {
      step(worker, client) {
        if (world.random.float() < 0.06) return read(worker, client);
        const element = next++;
        return operate(world, worker, 'add', element, 'write', async () => {
          await client.kv.put(PREFIX + element, '');
          return element;
        });
      },
      async finish() {
        await read(lastWorker(), clients[0]);
      },
      check: (history) => [checkSet(history)],
    };
  },
);
