// Copies what is left of a damaged encrypted store into a new one. A missing page loses its range of keys. A missing write
// may have changed any key, so it loses everything before it.

import { toName } from '../../bytes.js';
import { ALL_RECORDS, type LostRecords, type OrderedStore, type Salvage } from '../../runtime/ports.js';
import { unlessDamaged } from '../leveldb/salvage-table.js';
import { ListedChange, offsetsIn } from './changes.js';
import { TREE_KEY, type TreeRecord } from './encrypted-store.js';
import type { Change } from './leaf.js';
import { keyOf, numberIn, Pages, RECENT } from './page-cache.js';
import type { Sealer } from './sealer.js';
import { Inner, Ref } from './tree.js';

function* leavesOf(pages: Pages, ref: Ref, range: LostRecords, salvage: Salvage): Generator<Change[]> {
  const node = unlessDamaged(() => pages.node(ref));
  if (node === undefined) salvage.lost.push(range);
  else if (node instanceof Inner) {
    const bounds = [range.start, ...node.children.slice(1).map(({ key }) => toName(key)), range.end];
    for (const [i, child] of node.children.entries())
      yield* leavesOf(pages, child.ref, { start: bounds[i] as string, end: bounds[i + 1] as string }, salvage);
  } else {
    yield Array.from({ length: node.count }, (_, at) => ({
      key: node.key(at),
      value: node.value(at),
      isApart: node.isApart(at),
    }));
  }
}

/** `inner` is the salvaged inner store, and `ofInner` says what that lacks. */
export async function salvageEncrypted(
  inner: OrderedStore,
  ofInner: Salvage,
  sealer: Sealer,
  target: OrderedStore,
  salvage: Salvage,
): Promise<void> {
  const pages = new Pages(inner, sealer, 0);
  const isLost = (key: Buffer): boolean =>
    ofInner.lost.some(({ start, end }) => start <= toName(key) && toName(key) < end);
  const read = (key: Buffer): Buffer | undefined => {
    const sealed = inner.getSync(key);
    return sealed && sealer.open(key, sealed, 'a record');
  };
  const copy = (changes: readonly Change[]): Promise<void> => {
    const batch = target.batch();
    for (const { key, value, isApart } of changes) {
      const whole = value && isApart ? unlessDamaged(() => pages.value(value)) : value;
      if (whole !== undefined) batch.put(key, whole);
      else batch.del(key);
      if (value && !whole) salvage.lost.push({ start: toName(key), end: `${toName(key)}\0` });
    }
    return batch.write({ sync: false });
  };

  const root = read(TREE_KEY);
  const { page = 0, version = 0 } = JSON.parse(String(root ?? '{}')) as Partial<TreeRecord>;
  const recent = inner.iterate({ gte: keyOf(RECENT, 0), lt: keyOf(RECENT + 1, 0), reverse: true, limit: 1 });
  const [newest] = await recent.nextMany(1).finally(() => recent.close());
  const last = newest === undefined ? version : numberIn(newest[0]);
  let first = last + 1;
  while (inner.getSync(keyOf(RECENT, first - 1)) !== undefined) first--;
  if (ofInner.mayBeOutdated || isLost(keyOf(RECENT, last + 1))) salvage.mayBeOutdated = true;

  if (first !== version + 1 || (last === 0 && isLost(TREE_KEY))) salvage.lost.push(ALL_RECORDS);
  else if (page > 0)
    for (const leaf of leavesOf(pages, new Ref(page, undefined, 0), ALL_RECORDS, salvage)) await copy(leaf);
  for (let number = first; number <= last; number++) {
    const list = read(keyOf(RECENT, number)) as Buffer;
    await copy([...offsetsIn(list)].map((at) => new ListedChange(list, at)));
  }
}
