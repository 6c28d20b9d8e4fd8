// One-time conversions are in src/migrations/, and other code for old releases has a tag (docs/design/structure.md).

import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { productSources } from './product-sources.js';
import { importsOf } from './scan.js';

/** The only files that may import from src/migrations/. Each of them opens the stores of a stopped member. */
const IMPORTERS = [
  'src/backup/offline/force-new-cluster.ts',
  'src/backup/offline/stopped-members.ts',
  'src/backup/offline/stopped-replica.ts',
  'src/node/node.ts',
  'src/node/repair/state-repair.ts',
];

/** Files whose comments concern every upgrade or downgrade, or etcd's releases, and so name no version. */
const ANY_RELEASE = [
  'cli/kvctl/commands/upgrade/upgrade.ts',
  'src/backup/snapshot-file.ts',
  'src/features.ts',
  'src/membership/version-proposer.ts',
  'src/multiraft/transport/lineage.ts',
  'src/remote-cluster/etcd-source.ts',
];

const sources = productSources();

const isMigration = (path: string): boolean => path.startsWith('src/migrations/');
const commentsOf = (text: string): string =>
  [...text.matchAll(/^\s*(?:\/\/|\/\*\*|\*)(.*)$/gm)].map(([, line]) => line).join(' ');

it('only the listed files import from src/migrations/', () => {
  const importers = sources.filter(
    ({ path, text }) =>
      !isMigration(path) &&
      text.includes('migrations/') &&
      importsOf(text).some(({ specifier }) => isMigration(posix.join(posix.dirname(path), specifier))),
  );
  expect(importers.map(({ path }) => path)).toEqual(IMPORTERS);
});

it('no layer has a compat/ folder', () => {
  expect(sources.map(({ path }) => path).filter((path) => path.includes('/compat/'))).toEqual([]);
});

it('no name is kept as a deprecated one', () => {
  expect(sources.filter(({ text }) => text.includes('@deprecated')).map(({ path }) => path)).toEqual([]);
});

it('a comment about an old release names its version', () => {
  const vague = sources.filter(({ text }) => /(earlier|older|previous)\s+release/i.test(commentsOf(text)));
  expect(vague.map(({ path }) => path)).toEqual(ANY_RELEASE);
});

it('a tag says that data or a peer needs the code, and never that an old program does', () => {
  const tags = sources.flatMap(
    ({ path, text }) => text.match(/\[compat\b[^\]]*\]/g)?.map((tag) => `${path} ${tag}`) ?? [],
  );
  expect(tags.filter((tag) => !/\[compat:(data|peer)\]$/.test(tag))).toEqual([]);
});
