// The steps with which a method looks at copies of cells, and moves a value that it has seen there.

import type { Scene } from '../scene.js';
import type { Context, Views } from './collections.js';
import { coinsOf, itemsOf } from './keys.js';
import { COINS, type Records, type Run, type Seen, type Step } from './records.js';

/** Every key that the state of `cell` can have, with its value. */
export function seenIn({ ids }: Records, cell: string, { items, coins }: Views): Seen {
  const listed = new Map(items.entries());
  return new Map([
    ...ids.map((id) => [itemsOf(cell) + id, listed.get(id)] as const),
    ...COINS.map((coin) => [coinsOf(cell) + coin, coins.get(coin)] as const),
  ]);
}

export async function peekAt(records: Records, context: Context, cell: string): Promise<Step> {
  return { kind: 'peek', cell, seen: seenIn(records, cell, await context.peek(cell)) };
}

/** Finds a coin with a peek, confirms it with `inCell`, and moves it to another cell. */
export async function moveCoin(scene: Scene, { cells }: Records, context: Context, { steps }: Run): Promise<void> {
  const [from, to] = [scene.pick(cells), scene.pick(cells)];
  const [[coin] = []] = (await context.peek(from)).coins.entries();
  if (coin === undefined || from === to) return;
  const source = context.inCell(from).coins;
  const found = await source.get(coin);
  steps.push({ kind: 'read', key: coinsOf(from) + coin, value: found });
  if (found === undefined) return;
  const value = scene.nextId();
  source.delete(coin);
  context.inCell(to).coins.put(coin, value);
  steps.push(
    { kind: 'write', key: coinsOf(from) + coin, value: undefined },
    { kind: 'write', key: coinsOf(to) + coin, value },
  );
}
