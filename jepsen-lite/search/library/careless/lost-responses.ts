// A client environment that loses the responses to requests of any method, after the server has handled them.

import type { Channel, ClientEnvironment } from '../../../../src/client/index.js';
import { Code, RpcError } from '../../../../src/errors.js';

/** What becomes of a response. After `silence`, the caller waits until it times out or aborts. */
export type Loss = 'silence' | 'broken' | undefined;

/** Keepalive pings end a silent connection. They take longer, but that would only make the seeds more expensive. */
const SILENCE_MS_MAX = 400;

const broken = (): RpcError => new RpcError(Code.unavailable, 'connection lost: the response did not arrive');

export function losingResponses(environment: ClientEnvironment, draw: () => Loss): ClientEnvironment {
  return {
    ...environment,
    channel: (...settings) => losingChannel(environment, environment.channel(...settings), draw),
  };
}

function losingChannel(environment: ClientEnvironment, channel: Channel, draw: () => Loss): Channel {
  const lengthOf = (loss: Loss): number => (loss === 'silence' ? SILENCE_MS_MAX : 0);
  return {
    connect: () => channel.connect(),
    get isUnreachable() {
      return channel.isUnreachable;
    },
    close: () => channel.close(),

    unary(path, request, deadlineMs, done, metadata) {
      let cancel = (): void => call.cancel();
      const onResponse: typeof done = (error, response) => {
        const loss = error === undefined ? draw() : undefined;
        if (loss === undefined) return done(error, response);
        const fail = (failure: RpcError): void => {
          timer.cancel();
          cancel = () => {};
          done(failure, undefined);
        };
        const leftMs = deadlineMs - environment.nowMs();
        const timer =
          leftMs < lengthOf(loss)
            ? environment.after(leftMs, () => fail(new RpcError(Code.deadlineExceeded, 'Deadline exceeded')))
            : environment.after(lengthOf(loss), () => fail(broken()));
        cancel = () => fail(new RpcError(Code.canceled, 'Cancelled on client'));
      };
      const call = channel.unary(path, request, deadlineMs, onResponse, metadata);
      return { cancel: () => cancel() };
    },

    // A stream keeps its order, so it delivers nothing after a lost message. Its requests still arrive.
    stream(path, needsLeader, handlers, metadata) {
      let hasLost = false;
      const onMessage = (message: Uint8Array): void => {
        if (hasLost) return;
        const loss = draw();
        hasLost = loss !== undefined;
        if (hasLost) environment.after(lengthOf(loss), () => stream.cancel());
        else handlers.onMessage(message);
      };
      const onEnd: typeof handlers.onEnd = (error) => handlers.onEnd(hasLost ? broken() : error);
      const stream = channel.stream(path, needsLeader, { onMessage, onEnd }, metadata);
      return stream;
    },
  };
}
