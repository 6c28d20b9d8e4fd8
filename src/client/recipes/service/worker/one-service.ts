// Refuses a second service on one group. Its workers would get a share of the cells, and fail every call of the first.

import { serviceErrors } from '../../../../errors/service.js';
import type { GroupAccess } from '../../ownership/context.js';
import { readWorkers } from '../deploy/running.js';

const overlap = (some: readonly string[], others: Iterable<string>): boolean => {
  const all = new Set(others);
  return some.length === 0 || all.size === 0 || some.some((name) => all.has(name));
};

/**
 * Rejects with FAILED_PRECONDITION unless `names` belong to the group's service. That is the service of its oldest worker,
 * with all later versions. Workers that start together agree on it once they are registered, so one of their services stays.
 */
export async function refuseOtherService(access: GroupAccess, names: readonly string[]): Promise<void> {
  // The entries with a slash have versions and digests.
  const workers = (await readWorkers(access, {})).map(({ name, service }) => ({
    name,
    service: service.filter((one) => !one.includes('/')),
  }));
  const [oldest] = workers;
  if (oldest === undefined) return;
  const known = new Set(oldest.service);
  for (const { service } of workers) {
    if (overlap(service, known)) for (const name of service) known.add(name);
  }
  if (!overlap(names, known)) throw serviceErrors.otherService(oldest.name, oldest.service);
}
