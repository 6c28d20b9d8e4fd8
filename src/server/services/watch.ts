// etcdserverpb.Watch: connects a client's stream to the watch hub.

import { WatchService } from '../../../proto/gen/rpc.js';
import { CODE_NAMES, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import type { WatchClient } from '../usage-reports.js';
import { EventEncoder } from './event-encoder.js';
import { streamClientOf } from './usage.js';
import { WatchSender } from './watch-sender.js';

/** Formats a cancel reason as a Go gRPC error string. etcd sends this form, and Go clients parse it. */
const toGoErrorText = ({ code, message }: ReturnType<typeof statusOfError>): string =>
  `rpc error: code = ${CODE_NAMES[code]} desc = ${message}`;

/** Watches that hold this part of the memory budget count as the cause of a shortage. */
const WATCHES_PART = 1 / 4;

export function createWatchMethods(api: Api): RpcMethod[] {
  const { interceptor } = api;
  const { watch } = api.services;
  const traffic = api.usage?.observer;
  const encoder = new EventEncoder(api);
  return [
    interceptor.bidi(WatchService.watch, (input, out, context) => {
      const client: WatchClient = { ...streamClientOf(context), watches: () => stream.watchers };
      const close = (): void => {
        sender.close();
        stream.close();
        watchesMemory?.close();
        traffic?.watchClosed(client);
      };
      const fail = (error: unknown): void => {
        out.fail(error);
        close();
      };
      // Watches outlive responses. Charged together with one that overdraws the budget, they would keep the overdraft.
      const watchesMemory = context.memory?.fork();
      const sender = new WatchSender(api, encoder, out, context.memory, {
        sending: (events, bytes) => traffic?.eventsSent(client, events, bytes),
        drained: () => stream.drained(),
        failed: fail,
      });
      const stream = watch.open({
        memory: watchesMemory,
        isShortagePassing: () =>
          watchesMemory !== undefined &&
          Math.max(watchesMemory.bytes, watch.watchers * limits.watchOverheadBytes) <
            watchesMemory.budget.bytesMax * WATCHES_PART,
        client,
        send: (response) => sender.send(response),
        isEncoding: () => sender.isEncoding,
        fail,
      });
      traffic?.watchOpened(client);
      // A caller that has half-closed still gets its events (etcd's behaviour): only the end of
      // the call closes its watches.
      context.onCancel(close);
      input.onRefused(({ createRequest }, error) => {
        // Reject only this watch; the stream's other watches continue.
        if (createRequest !== undefined) stream.refuse(toGoErrorText(statusOfError(error)));
        return createRequest !== undefined;
      });
      input.onMessage((request) => stream.request(request));
    }),
  ];
}
