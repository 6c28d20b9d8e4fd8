// A restored cluster may issue revisions that the backup never sees. Each restore of a member therefore leaves an empty
// object `restored-REVISION-CLUSTER-MEMBER` in the target, so that the next one continues higher even if a clock is wrong.
// It is not in a folder of its own, because a folder that the operator's account has created could be unreadable for the
// backup's writer.

import type { Identity } from '../../data-directory/member-identity.js';
import type { Catalog } from './catalog.js';
import type { Repository } from './repository.js';

const MARK = /^restored-(\d{1,16})-[0-9a-f]{16}-[0-9a-f]{16}$/;

const highestOf = (revisions: readonly number[]): number => revisions.reduce((a, b) => Math.max(a, b), 0);

/** Covers every history, because clients may also have used a cluster that an earlier restore created. */
export const highestRevisionIn = (catalogs: readonly Catalog[]): number =>
  highestOf(
    catalogs
      .flatMap(({ logObjects, ranges }) => [...logObjects, ...ranges.map(({ full }) => full)])
      .map(({ revision }) => revision),
  );

/** The highest revision that the backup holds, or at which a restore from it has continued. */
export async function highestRevisionUsed(repository: Repository, signal: AbortSignal): Promise<number> {
  const marked = (await repository.store.list('', signal)).map(({ key }) => Number(MARK.exec(key)?.[1] ?? 0));
  return Math.max(highestOf(marked), highestRevisionIn(await repository.catalogs(signal)));
}

/** Call it after the member has been restored. Rejects with StoreError. */
export function markRestored(
  { store }: Repository,
  revision: number,
  { clusterId, memberId }: Pick<Identity, 'clusterId' | 'memberId'>,
  signal: AbortSignal,
): Promise<void> {
  const ids = [clusterId, memberId].map((id) => id.toString(16).padStart(16, '0'));
  return store.put(`restored-${revision}-${ids.join('-')}`, [], signal);
}
