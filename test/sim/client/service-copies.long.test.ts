// The copies of cells for peeks and queries stay within their budget.

import { expect, it, onTestFinished, vi } from 'vitest';
import { type Client, typed } from '../../../src/client/index.js';
import { COPIES_BYTES_MAX } from '../../../src/client/recipes/service/reads/copies.js';
import { NearCache } from '../../../src/client/watch/near-cache.js';
import { inScene } from './recipe-scene.js';

const MIB = 2 ** 20;
/** A copy counts three times its bytes, so that these are half as many again as fit. */
const CELLS = Math.ceil(COPIES_BYTES_MAX / MIB / 2);

const serviceOf = (client: Client) =>
  client.ownership.group('cells').service({
    state: { texts: typed<string>() },
    methods: { look: async ({ peek }, cell: string) => (await peek(cell)).texts.get('small') },
    queries: { small: ({ texts }) => texts.get('small') },
  });

it.each(['peek', 'query'])('a %s of more cells than fit closes the oldest copies, and sees their changes', (kind) =>
  inScene(async ({ client, cluster, sleep }) => {
    const open = vi.spyOn(NearCache, 'open');
    onTestFinished(() => open.mockRestore());
    const [service, reader] = [serviceOf(client), serviceOf(cluster.client('reader'))];
    await using worker = await reader.serve({ name: 'reader' });
    await using other = await service.serve({ name: 'other' });
    await sleep(10_000);
    await Promise.all(Array.from({ length: 4 * CELLS }, (_, i) => service.at(`cell-${i}`).look(`cell-${i}`)));
    const [[own = expect.fail('no cell')], cells] = [worker.owned, other.owned.slice(0, CELLS)];
    expect(cells).toHaveLength(CELLS);
    for (const cell of cells) await service.collections(cell).texts.put('large', 'x'.repeat(MIB));
    const read = (cell: string) => (kind === 'peek' ? reader.at(own).look(cell) : reader.at(cell).small());
    const openCopies = async (): Promise<number> => {
      const caches: NearCache[] = await Promise.all(open.mock.results.map(({ value }) => value));
      const isCopy = (i: number): boolean => String(open.mock.calls[i]?.[3]).endsWith('/state/');
      return caches.filter(({ signal }, i) => isCopy(i) && !signal.aborted).length;
    };
    for (const round of ['first', 'second']) {
      for (const cell of cells) await service.collections(cell).texts.put('small', `${round} ${cell}`);
      await sleep(100);
      const seen: unknown[] = [];
      if (round === 'first') for (const cell of cells) seen.push(await read(cell));
      else seen.push(...(await Promise.all(cells.map(read))));
      expect(seen).toEqual(cells.map((cell) => `${round} ${cell}`));
      expect(await openCopies()).toBeGreaterThan(CELLS / 2);
      expect(await openCopies()).toBeLessThanOrEqual(COPIES_BYTES_MAX / MIB / 3);
    }
  }),
);
