// Raises the revision of a cluster that serves, so that a rejoining standby can write below it (docs/design/standby.md).

import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { packNumbers } from '../../multiraft/transport/wire.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { proposeTo } from './batch-log.js';
import type { Copier } from './copier.js';

/** Resolves once later writes get revisions above `revision`. No request of a client fails or waits for it. */
export async function skipRevisions(
  { revisions, runtime }: Pick<NodeServices, 'revisions' | 'runtime'>,
  { partition, system, roles }: Copier,
  revision: number,
): Promise<void> {
  if (revisions === undefined) return roles.skipTo(revision);
  // I11: this comes first, so that a sequencer which takes over meanwhile begins above the partition's new revision.
  await proposeTo(system, CommandKind.raiseBound, packNumbers(revision));
  if (partition.store.routing.numbersItself) return roles.skipTo(revision);
  // A5: a member refuses a revision that is far above the bound, until it has applied the entry.
  if (revision - (await revisions.current()) > limits.revisionSkipMax)
    await sleep(runtime.timers, retryPauses.unreachableMs);
  const count = revision - (await revisions.current());
  if (count > 0) await revisions.take(count);
}
