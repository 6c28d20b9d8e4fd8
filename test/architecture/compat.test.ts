// Code that exists only for old releases is in compat/ folders, or has a tag (docs/design/structure.md).

import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { productSources } from './product-sources.js';
import { importsOf } from './scan.js';

/** The only files outside a compat/ folder that may import from one. */
const IMPORTERS = [
  'src/errors.ts',
  'src/mvcc/state-machine.ts',
  'src/mvcc/state-transfer.ts',
  'src/node/node.ts',
  'src/node/repair/state-repair.ts',
  'src/storage/shared-log.ts',
];

/** Files whose comments concern every upgrade or downgrade, or etcd's releases, and so name no version. */
const ANY_RELEASE = [
  'cli/kvctl/commands/upgrade/upgrade.ts',
  'src/backup/snapshot-file.ts',
  'src/data-directory/member-identity.ts',
  'src/features.ts',
  'src/membership/version-proposer.ts',
  'src/multiraft/transport/lineage.ts',
  'src/remote-cluster/etcd-source.ts',
];

const sources = productSources();

const isCompat = (path: string): boolean => path.includes('/compat/');
const commentsOf = (text: string): string =>
  [...text.matchAll(/^\s*(?:\/\/|\/\*\*|\*)(.*)$/gm)].map(([, line]) => line).join(' ');

it('only the listed files import from a compat/ folder', () => {
  const importers = sources.filter(
    ({ path, text }) =>
      !isCompat(path) &&
      text.includes('compat/') &&
      importsOf(text).some(({ specifier }) => isCompat(posix.join(posix.dirname(path), specifier))),
  );
  expect(importers.map(({ path }) => path)).toEqual(IMPORTERS);
});

it('a comment about an old release names its version', () => {
  const vague = sources.filter(({ text }) => /(earlier|older|previous)\s+release/i.test(commentsOf(text)));
  expect(vague.map(({ path }) => path)).toEqual(ANY_RELEASE);
});

it('a tag says that data or a peer needs the code', () => {
  const tags = sources.flatMap(({ text }) => text.match(/\[compat\b[^\]]*\]/g) ?? []);
  expect(new Set(tags)).toEqual(new Set(['[compat:data]', '[compat:peer]']));
});
