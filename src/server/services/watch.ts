// etcdserverpb.Watch: connects a client's stream to the watch hub.

import { WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import { CODE_NAMES, statusOfError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { eventBytes } from '../../watch/response.js';
import type { Api } from '../api.js';
import type { WatchClient } from '../usage-reports.js';
import { streamClientOf } from './usage.js';

/** Formats a cancel reason as a Go gRPC error string. etcd sends this form, and Go clients parse it. */
const toGoErrorText = ({ code, message }: ReturnType<typeof statusOfError>): string =>
  `rpc error: code = ${CODE_NAMES[code]} desc = ${message}`;

export function createWatchMethods(api: Api): RpcMethod[] {
  const { interceptor, answers } = api;
  const { router, watch } = api.services;
  const traffic = api.usage?.observer;
  return [
    interceptor.bidi(WatchService.watch, (input, out, context) => {
      const client: WatchClient = { ...streamClientOf(context), watches: () => stream.watchers };
      const close = (): void => {
        stream.close();
        traffic?.watchClosed(client);
      };
      const stream = watch.open({
        memory: context.memory,
        client,
        send: (response) => {
          const revision = response.header?.revision ?? 0;
          const bytes = response.events.reduce((sum, event) => sum + eventBytes(event), 0);
          if (bytes > 0) traffic?.eventsSent(client, response.events, bytes);
          // A large response is encoded when the memory budget has granted it.
          return bytes > limits.largeMessageBytes
            ? out.send({ ...response, header: answers.header(router.system, revision) })
            : out.send(answers.encode(WatchResponse, response, router.system, revision));
        },
        fail: (error) => {
          out.fail(error);
          close();
        },
      });
      traffic?.watchOpened(client);
      out.onDrain(() => stream.drained());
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
