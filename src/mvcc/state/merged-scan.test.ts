import { expect, it, vi } from 'vitest';
import type { StoreIterator } from '../../runtime/ports.js';
import { type Current, Tag } from '../format/state-records.js';
import { mergeNames } from './merged-scan.js';
import type { NamedVersion } from './resident-versions.js';

it.each([1, 2, 4])('applies unflushed changes to stored names that arrive in batches of %i', async (batchKeys) => {
  const stored = [...'bdfh'].map((name) => Buffer.of(Tag.current, name.charCodeAt(0)));
  const disk: StoreIterator = {
    nextMany: async () => stored.splice(0, batchKeys).map((place) => [place, Buffer.alloc(0)]),
    close: vi.fn(async () => {}),
  };
  const put = {} as Current;
  const changes: NamedVersion[] = Object.entries({ a: put, b: null, c: null, d: put, h: null, i: put, j: null });
  const names: string[] = [];
  for await (const batch of mergeNames(disk, changes)) names.push(...batch);
  expect(names).toEqual([...'adfi']);
  expect(disk.close).toHaveBeenCalledOnce();
});
