// hexkeep.changes.v1.Changes: the change stream for backups and standby clusters (docs/design/backup.md).

import { ChangeBatch, type ChangesRequest, ChangesService } from '../../../proto/gen/changes.js';
import { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { serveLeaseChanges } from '../../backup/changes/lease-journal.js';
import { memberSource } from '../../backup/changes/member-source.js';
import { readRecordPages, serveRecordPages } from '../../backup/changes/record-pages.js';
import { copyKeyOf, keyNameOf } from '../../backup/copy-key.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { StreamSlots } from '../stream-slots.js';

export function createChangeMethods({ interceptor, services }: Api): RpcMethod[] {
  const { router, clusterId } = services;
  for (const group of router.groups) serveLeaseChanges(group);
  for (const group of new Set([router.system, ...router.groups])) serveRecordPages(group);

  function checkIdentity(request: Pick<ChangesRequest, 'clusterId' | 'incarnationId'>): void {
    const { incarnation } = router.system.store.memberTable;
    if (![0n, clusterId].includes(request.clusterId) || ![0n, incarnation].includes(request.incarnationId)) {
      throw errors.changesOfOtherCluster();
    }
  }

  function streamOf<T>(
    method: typeof ChangesService.base | typeof ChangesService.follow,
    streamsMax: number,
    encode: (message: T) => Uint8Array,
    messages: (request: ChangesRequest, signal: AbortSignal) => AsyncIterable<T>,
  ): RpcMethod {
    const slots = new StreamSlots(streamsMax, services.runtime.timers);
    return interceptor.serverStream(method, (request, out, context) =>
      slots.serve(out, context, async (send, signal) => {
        // Respond before waiting for a quorum, because clients time out on a silent server.
        await send({});
        await router.system.readIndex();
        checkIdentity(request);
        for await (const message of messages(request, signal)) {
          // A partition can be recovered while the stream is open.
          checkIdentity(request);
          const bytes = encode(message);
          for (let at = 0, last = false; !last; at += limits.snapshotChunkBytes) {
            last = at + limits.snapshotChunkBytes >= bytes.length;
            await send({ data: bytes.subarray(at, at + limits.snapshotChunkBytes), last });
          }
        }
      }),
    );
  }

  const source = memberSource(services);
  const skipping = memberSource(services, { skipsUnreachable: true });
  const sourceFor = ({ skipsUnreachable }: ChangesRequest) => (skipsUnreachable ? skipping : source);
  let recordReads = 0;
  return [
    interceptor.unary(ChangesService.status, async (request) => {
      const { incarnation, ...status } = await source.status(new AbortController().signal, request.skips);
      checkIdentity(request);
      if (request.copied !== undefined) services.holds?.note(request.copied);
      if (request.copied?.isShortOfSpace === true) services.heldHistory?.release('the space of a standby');
      return { ...status, incarnationId: incarnation ?? 0n, encryptionKey: keyNameOf(copyKeyOf(services)) };
    }),
    interceptor.unary(ChangesService.records, async (request) => {
      checkIdentity({ ...request, incarnationId: 0n });
      if (recordReads >= limits.snapshotsForClientsMax) throw errors.tooManyRequests();
      recordReads++;
      return { pages: await readRecordPages(router, request.positions).finally(() => recordReads--) };
    }),
    streamOf(ChangesService.base, limits.snapshotsForClientsMax, SnapshotBlock.encode, (request, signal) =>
      sourceFor(request).base(signal),
    ),
    streamOf(ChangesService.follow, limits.changeStreamsMax, ChangeBatch.encode, (request, signal) =>
      sourceFor(request).follow(request.after, signal),
    ),
  ];
}
