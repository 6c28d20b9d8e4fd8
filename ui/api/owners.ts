// The past owners of a resource. Nothing records why a resource moves, so that is derived from the history of its group.

import { type Layout, workerIdOf } from '../../src/client/recipes/ownership/layout.js';
import { decodeProgress, decodeWorker } from '../../src/client/recipes/ownership/records.js';
import { type Stored, utf8 } from '../../src/client/recipes/shared/reader.js';
import { utf8Of } from '../model/bytes.js';
import { Compacted } from './gateway.js';
import { storedOf } from './recipes.js';
import { keyAt, lastDeletionOf } from './versions.js';

const OWNERS_MAX = 5;

export interface PastOwner {
  readonly name: string;
  readonly token: number;
  /** Why this worker got the resource. Undefined if that part of the history has been compacted. */
  readonly reason: string | undefined;
}

async function storedAt(key: string, revision: number): Promise<Stored | undefined> {
  const kv = await keyAt(utf8Of(key), revision);
  return kv && storedOf(kv);
}

/** The last version of the key that was deleted at or before `revision`. */
async function deletedBy(key: string, revision: number): Promise<Stored | undefined> {
  const deletion = await lastDeletionOf(utf8Of(key), revision);
  return deletion === undefined ? undefined : storedAt(key, deletion - 1);
}

/** Looks at the previous owner just before it lost its assignment. Both arguments are owner keys. */
async function whyMoved(layout: Layout, id: string, previous: Stored, next: Stored): Promise<string> {
  const [name, worker] = [utf8(previous.value), workerIdOf(previous.lease)];
  const assignmentKey = layout.assignment(worker, id);
  const deletion = (await lastDeletionOf(utf8Of(assignmentKey), next.createRevision)) ?? 0;
  const wasUnassigned = deletion > previous.createRevision;
  const end = wasUnassigned ? deletion : next.createRevision;
  const [assignment, before, after, drained, resource] = await Promise.all([
    storedAt(assignmentKey, end - 1),
    storedAt(layout.worker(worker), end - 1),
    storedAt(layout.worker(worker), end),
    storedAt(layout.drained(name), end - 1),
    storedAt(layout.resource(id), next.createRevision),
  ]);
  if ((resource?.createRevision ?? 0) > previous.createRevision) return 'It was removed and added again.';
  if (assignment === undefined) return `${name} had the owner key without an assignment.`;
  if (before === undefined) return `${name} left the group.`;
  // A worker whose handlers return at once may revoke its lease first, which looks the same as an expiry.
  if (after === undefined) return `The session of ${name} ended: it stopped, crashed or was cut off.`;
  const { error } = decodeProgress(assignment.value);
  if (error !== undefined) return `Its handler failed on ${name}: ${error}`;
  if (!wasUnassigned) return `Its handler failed on ${name}, or its owner key was deleted.`;
  const { phase } = decodeWorker(before.value);
  if (drained !== undefined) return `${name} was drained.`;
  if (phase === 'draining') return `${name} was draining or leaving.`;
  if (phase === 'failing' || phase === 'recovering') return `Most handlers of ${name} were failing.`;
  return `The group was rebalanced, which moved it from ${name}.`;
}

/** Throws Compacted unless the history reaches back to when the resource was added. */
async function whyFirst(layout: Layout, id: string, { createRevision }: Stored): Promise<string> {
  const resource = await storedAt(layout.resource(id), createRevision);
  await storedAt(layout.resource(id), resource?.createRevision ?? createRevision);
  return 'It is the first owner.';
}

/** Newest first, beginning with the current owner. Empty if there is none. */
export async function ownersOf(layout: Layout, id: string): Promise<PastOwner[]> {
  const key = layout.owner(id);
  const owners: PastOwner[] = [];
  let owner = await storedAt(key, 0);
  while (owner !== undefined && owners.length < OWNERS_MAX) {
    let previous: Stored | undefined;
    let reason: string | undefined;
    try {
      previous = await deletedBy(key, owner.createRevision - 1);
      reason = await (previous === undefined ? whyFirst(layout, id, owner) : whyMoved(layout, id, previous, owner));
    } catch (error) {
      if (!(error instanceof Compacted)) throw error;
    }
    owners.push({ name: utf8(owner.value), token: owner.createRevision, reason });
    owner = previous;
  }
  return owners;
}
