// etcdserverpb.KV.

import { CompactionRequest, CompactionResponse, KVService } from '../../../proto/gen/rpc.js';
import { compact } from '../../kv/compaction.js';
import { rerouted } from '../../kv/writes.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { methodInfo } from '../method-info.js';
import { untilCancelled } from '../streams.js';
import { unlessSwitchedOver } from '../switchover.js';
import { serveRangeStream } from './range-stream.js';
import { countingRangeStream } from './usage.js';

export const createKvMethods = (api: Api): RpcMethod[] => {
  const { interceptor, services, answers, reads, writes } = api;
  const page = unlessSwitchedOver(services.router, methodInfo(KVService.range), reads.range);
  const rangeStream = serveRangeStream(services, page);
  return [
    interceptor.unary(KVService.range, reads.range),
    interceptor.serverStream(KVService.rangeStream, countingRangeStream(api, rangeStream)),
    interceptor.unary(KVService.put, rerouted(services, writes.put)),
    interceptor.unary(KVService.deleteRange, rerouted(services, writes.deleteRange)),
    interceptor.unary(KVService.txn, rerouted(services, writes.txn)),
    interceptor.unary(KVService.compact, async ({ revision: wanted, physical }, context) => {
      // Clients resume at the compaction revision, so it must not be an abandoned one.
      const revision = services.router.system.store.abandoned.next(wanted);
      const payload = withCaller(CompactionRequest.encode({ revision }), services.auth.callerOf(context));
      const compacted = await compact(services, revision, payload);
      if (physical) await untilCancelled(compacted.physical(), context);
      return CompactionResponse.encode({ header: answers.headerNow() });
    }),
  ];
};
