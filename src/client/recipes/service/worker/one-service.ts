// Refuses a second service on one group. Its workers would get a share of the cells, and fail every call of the first.

import { serviceErrors } from '../../../../errors/service.js';
import type { GroupAccess } from '../../ownership/context.js';
import { decodeWorker, servesLanes } from '../../ownership/records.js';
import type { Definition } from '../definition.js';

/** What a worker publishes about its service. Two versions of one service have at least one of these names in common. */
export const namesOf = ({ methods, state, stored }: Definition): string[] => [
  ...[...methods.keys()].map((name) => `${name}()`),
  ...state.keys(),
  ...stored.keys(),
];

const overlap = (some: readonly string[], others: Iterable<string>): boolean => {
  const all = new Set(others);
  return some.length === 0 || all.size === 0 || some.some((name) => all.has(name));
};

/**
 * Rejects with FAILED_PRECONDITION unless `names` belong to the group's service. That is the service of its oldest worker,
 * with all later versions. Workers that start together agree on it once they are registered, so one of their services stays.
 */
export async function refuseOtherService({ kv, layout }: GroupAccess, names: readonly string[]): Promise<void> {
  const { kvs } = await kv.prefix(layout.workers);
  const workers = kvs
    .filter(({ lease, value }) => lease !== 0n && servesLanes(value))
    .sort((a, b) => a.createRevision - b.createRevision)
    .map(({ value }) => decodeWorker(value))
    .map(({ name, service = [] }) => ({ name, service }));
  const [oldest] = workers;
  if (oldest === undefined) return;
  const known = new Set(oldest.service);
  for (const { service } of workers) {
    if (overlap(service, known)) for (const name of service) known.add(name);
  }
  if (!overlap(names, known)) throw serviceErrors.otherService(oldest.name, oldest.service);
}
