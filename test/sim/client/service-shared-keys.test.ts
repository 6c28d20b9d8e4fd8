// Cells whose commits would share a request, and that use the same keys, must take effect as if one ran after the other.

import { describe, expect, it } from 'vitest';
import { type Keys, op, textOf, typed, when } from '../../../src/client/index.js';
import { cellsInLaneOf } from '../../support/service-keys.js';
import { inScene } from './recipe-scene.js';

const COUNT = 8;
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1);
const ascending = (numbers: unknown[]): unknown[] => numbers.toSorted((a, b) => Number(a) - Number(b));

const serviceOf = (keys: Keys) =>
  keys.ownership.group('cells').service({
    state: { coins: typed<number>() },
    stored: { notes: typed<number>() },
    methods: {
      open: ({ coins }) => coins.put('own', 10),
      async increment({ tx }) {
        const count = Number(textOf((await tx.get('count')) ?? Buffer.of())) + 1;
        tx.put('count', String(count));
        return count;
      },
      overwrite: ({ tx, cell }) => tx.put('last', cell),
      add: ({ tx }) => tx.include(() => ({ op: op.add('sum', 1) })),
      claimInPart: ({ tx, cell }) =>
        tx.include(() => ({
          op: op.txn({ compare: [when.missing('claim')], success: [op.put('claim', ''), op.put(`won/${cell}`, '')] }),
        })),
      replaceRange: ({ tx, cell }) =>
        tx.include(() => ({ op: op.txn({ success: [op.delete('range/', 'range0'), op.put(`done/${cell}`, '')] }) })),
      putInRange: ({ tx, cell }) => tx.put(`range/${cell}`, ''),
      enqueue: ({ tx, cell }) => void keys.queue.open('jobs').enqueueIn(tx, cell, { id: 'one' }),
      async give({ coins, inCell }, to: string) {
        coins.put('own', (coins.get('own') ?? 0) - 1);
        inCell(to).coins.put('own', ((await inCell(to).coins.get('own')) ?? 0) + 1);
      },
      async note({ inCell }, cell: string) {
        const count = ((await inCell(cell).notes.get('n')) ?? 0) + 1;
        inCell(cell).notes.put('n', count);
        return count;
      },
      /** Of two cells that name each other, only one may leave. */
      async leaveUnlessLeft({ coins, inCell }, other: string) {
        if ((await inCell(other).coins.get('own')) === undefined) return false;
        return coins.delete('own');
      },
      /** It uses only memory, like `mark`, so both are ready in the same tick. */
      countMarks({ coins }) {
        coins.put('seen', coins.size);
        return coins.size;
      },
      mark: ({ inCell, cell }, other: string) => inCell(other).coins.put(cell, 1, { replace: true }),
    },
    queries: { own: ({ coins }) => coins.get('own'), size: ({ coins }) => coins.size },
  });

type Service = ReturnType<typeof serviceOf>;
type Step = readonly [cell: string, method: string, input?: unknown];
interface Cells {
  readonly keys: Keys;
  readonly service: Service;
  /** Starts the calls in one tick. */
  together(steps: readonly Step[]): Promise<unknown[]>;
}

describe.each([
  ['one lane', cellsInLaneOf('a', COUNT), '', 1],
  ['one lane of a namespace', cellsInLaneOf('a', COUNT), 'app/', 1],
  ['several lanes and partitions', upTo(COUNT).map(String), '', 4],
] as const)('cells of %s', (_, cells, prefix, partitions) => {
  const next = (i: number): string => cells[(i + 1) % COUNT] as string;
  const [first, second] = cells as [string, string];
  const all = (method: string, input?: unknown): Step[] => cells.map((cell) => [cell, method, input]);

  const withCells = (test: (cells: Cells) => Promise<void>): Promise<void> =>
    inScene(
      async ({ client, sleep }) => {
        const keys = prefix === '' ? client : client.namespace(prefix);
        const service = serviceOf(keys);
        const errors: unknown[] = [];
        await using worker = await service.serve({ onError: (error) => errors.push(error) });
        for (const cell of cells) await service.at(cell).open();
        await sleep(5_000);
        let ids = 0;
        const together: Cells['together'] = (steps) =>
          Promise.all(
            steps.map(([cell, method, input]) =>
              worker.handle(cell, method as 'give', input as string, { id: `${ids++}` }),
            ),
          );
        await test({ keys, service, together });
        expect(errors).toEqual([]);
      },
      1,
      partitions,
    );

  it('lose no update of an outside key', () =>
    withCells(async ({ keys, together }) => {
      expect(ascending(await together(all('increment')))).toEqual(upTo(COUNT));
      expect(await keys.kv.getText('count')).toBe(String(COUNT));
    }));

  it('each put the same key without reading it', () =>
    withCells(async ({ keys, together }) => {
      await together(all('overwrite'));
      expect((await keys.kv.get('last'))?.version).toBe(COUNT);
    }));

  it('each add to the same counter', () =>
    withCells(async ({ keys, together }) => {
      await together(all('add'));
      expect(await keys.kv.getText('sum')).toBe(String(COUNT));
    }));

  it("see each other's writes in the comparisons of their parts", () =>
    withCells(async ({ keys, together }) => {
      await together(all('claimInPart'));
      expect((await keys.kv.prefix('won/')).count).toBe(1);
    }));

  it('delete a range in which others put keys', () =>
    withCells(async ({ keys, together }) => {
      await together(cells.map((cell, i) => [cell, i === COUNT / 2 ? 'replaceRange' : 'putInRange']));
      const [{ modRevision: deletedAt } = expect.fail('no deletion')] = (await keys.kv.prefix('done/')).kvs;
      for (const { modRevision } of (await keys.kv.prefix('range/')).kvs)
        expect(modRevision).toBeGreaterThanOrEqual(deletedAt);
    }));

  it('enqueue a job with the same ID once', () =>
    withCells(async ({ keys, together }) => {
      await together(all('enqueue'));
      expect(await keys.queue.open('jobs').status()).toMatchObject({ ready: 1 });
    }));

  it("lose no update of each other's state", () =>
    withCells(async ({ service, together }) => {
      const owned = () => Promise.all(cells.map((cell) => service.at(cell).own()));
      await together(cells.map((cell, i) => [cell, 'give', next(i)]));
      expect(await owned()).toEqual(cells.map(() => 10));
      await together(all('give', first).slice(1));
      expect(await owned()).toEqual(cells.map((cell) => (cell === first ? 10 + COUNT - 1 : 9)));
    }));

  it("lose no update of one cell's stored value", () =>
    withCells(async ({ together }) => {
      expect(ascending(await together(all('note', first)))).toEqual(upTo(COUNT));
    }));

  it('do not both act on a value that the other one deletes', () =>
    withCells(async ({ together }) => {
      const left = await together([
        [first, 'leaveUnlessLeft', second],
        [second, 'leaveUnlessLeft', first],
      ]);
      expect(ascending(left)).toEqual([false, true]);
    }));

  it('count the values that another one has added before', () =>
    withCells(async ({ keys, service, together }) => {
      const [, size] = await together([
        [second, 'mark', first],
        [first, 'countMarks'],
      ]);
      const { kvs } = await keys.kv.prefix(service.collections(first).coins.prefix);
      const [marked, counted] = [second, 'seen'].map((id) => kvs.find(({ key }) => textOf(key).endsWith(`/${id}`)));
      expect(marked?.modRevision).not.toBe(counted?.modRevision);
      expect(size).toBe(Number(marked?.modRevision) < Number(counted?.modRevision) ? 3 : 2);
    }));
});
