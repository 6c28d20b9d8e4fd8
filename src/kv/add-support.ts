// Refuses adds until every member can apply them. A member of an earlier release would reject such a log entry while the
// others apply it, and their states would diverge.

import type { TxnRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { hasAdd } from '../mvcc/eval/request-checks.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'runtime'>;

/** A cluster gets its incarnation ID only when all members run this release. */
const isUpgraded = ({ router }: Services): boolean => router.system.store.memberTable.incarnation !== 0n;

/** Returns undefined if the request may proceed at once; otherwise a promise that may reject with addUnsupported. */
export const checkAddSupport = (services: Services, request: TxnRequest): Promise<void> | undefined =>
  isUpgraded(services) || !hasAdd(request) ? undefined : awaitIncarnation(services);

/** A new cluster serves requests just before it has committed its incarnation ID, so one ReadIndex is not enough. */
async function awaitIncarnation(services: Services): Promise<void> {
  const { router, runtime } = services;
  await router.system.readIndex();
  if (isUpgraded(services)) return;
  await new Promise<void>((resolve) => runtime.timers.after(limits.addIncarnationWaitMs, resolve));
  await router.system.readIndex();
  if (!isUpgraded(services)) throw errors.addUnsupported();
}
