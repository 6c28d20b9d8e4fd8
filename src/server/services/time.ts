// hexkeep.time.v1.Time: translates between times and revisions.

import { TimeService } from '../../../proto/gen/time.js';
import { lastDeletion, serveLastDeletion } from '../../kv/time/last-deletion.js';
import { revisionAt, sampleOf } from '../../kv/time/lookup.js';
import { withGroupsInUse } from '../../placement/routing/router.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { newestRevision } from '../../txn/read-snapshots.js';
import type { Api } from '../api.js';

export function createTimeMethods({ interceptor, answers, services }: Api): RpcMethod[] {
  const { router, revisions, checkedClock } = services;
  for (const group of router.groups) serveLastDeletion(group);
  const read = async () => {
    const newest = await withGroupsInUse(services, (groups) => newestRevision(groups, revisions));
    await router.system.readIndex();
    const nowMs = Math.max(0, Math.ceil(checkedClock.wallMs()));
    return { newest, nowMs, samples: router.system.store.times.samples, header: answers.headerNow() };
  };
  return [
    interceptor.unary(TimeService.revisionAt, async ({ timeMs }) => {
      const { newest, nowMs, samples, header } = await read();
      return { header, ...revisionAt(samples, timeMs, newest), oldestTimeMs: samples[0]?.latestMs ?? 0, nowMs };
    }),
    interceptor.unary(TimeService.timeOf, async ({ revision }) => {
      const { newest, nowMs, samples, header } = await read();
      if (revision > newest) return { header };
      const earliestMs = samples.at(-1)?.latestMs ?? 0;
      const unrecorded = { revision: newest, earliestMs, latestMs: Math.max(earliestMs, nowMs) };
      return { header, sample: sampleOf(samples, revision) ?? unrecorded };
    }),
    interceptor.unary(TimeService.lastDeletion, async (request) => ({
      revision: await lastDeletion(services, request),
    })),
  ];
}
