// Reports the messages of streams to the metrics, for gRPC and the JSON gateway alike.

import type { ClientStream, RpcMethod, ServerStream } from '../rpc/handlers.js';
import type { MessageObserver } from './request-observer.js';

export function countingMessages(method: RpcMethod, observer: MessageObserver): RpcMethod {
  if (method.kind === 'unary') return method;
  const outputOf = (out: ServerStream<unknown>): ServerStream<unknown> => ({
    send(response) {
      observer.streamed(method, 'sent');
      return out.send(response);
    },
    onDrain: (fn) => out.onDrain(fn),
    end: () => out.end(),
    fail: (error) => out.fail(error),
  });
  if (method.kind === 'serverStream') {
    const handler: typeof method.handler = (request, out, context) => method.handler(request, outputOf(out), context);
    return { ...method, handler };
  }
  const inputOf = (input: ClientStream<unknown>): ClientStream<unknown> => ({
    onMessage: (fn) =>
      input.onMessage((request) => {
        observer.streamed(method, 'received');
        fn(request);
      }),
    onEnd: (fn) => input.onEnd(fn),
    pause: () => input.pause(),
    resume: () => input.resume(),
  });
  const handler: typeof method.handler = (input, out, context) =>
    method.handler(inputOf(input), outputOf(out), context);
  return { ...method, handler };
}
