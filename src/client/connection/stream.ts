// A typed stream that reports its end exactly once, whatever the cause.

import type { MethodDescriptor } from '../../../proto/wire.js';
import { Code, clientErrors, type RpcError } from '../../errors.js';
import type { CallMetadata } from '../base/environment.js';
import { messageWithToJson } from '../base/json.js';
import type { Endpoint } from './endpoints.js';

export interface StreamHandlers<Res> {
  readonly onMessage: (message: Res) => void;
  /** The messages get no `toJSON`. @internal */
  readonly isRaw?: boolean | undefined;
  /**
   * Called once when the stream ends, but not after `close`. The error is undefined if the server ended it normally.
   */
  readonly onEnd: (error: RpcError | undefined) => void;
}

export interface ClientStream<ReqInit> {
  send(request: ReqInit): void;
  /** Half-closes the stream: no more requests are sent, but responses still arrive. */
  finish(): void;
  /** Stops reading, so that flow control makes the server wait. */
  pause(): void;
  resume(): void;
  /** Cancels the stream. No handler is called afterwards. */
  close(): void;
  /** Keeps the stream open, but makes the client prefer other endpoints for a while. */
  distrust(): void;
  /** Whether a new stream would go to a much nearer endpoint. Absent if the client does not prefer near endpoints. */
  readonly isFar?: () => boolean;
  /** Whether a new login would fix this refusal of a message. If so, the next stream gets a new token. */
  readonly isOutdated?: (error: RpcError) => boolean;
  /** The client's `watchProgressIntervalMs`. */
  readonly progressIntervalMs?: number;
}

/**
 * Opens a stream to `endpoint`, which fails if no response arrives within `firstResponseMs`. A member that loses its
 * leader ends bidirectional streams, so that the client moves to another member.
 */
export function openStream<Req, ReqInit, Res, ResInit>(
  endpoint: Endpoint,
  method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
  firstResponseMs: number,
  handlers: StreamHandlers<Res>,
  metadata?: CallMetadata,
): ClientStream<ReqInit> {
  let ended = false;
  const end = (error: RpcError | undefined): void => {
    if (ended) return;
    ended = true;
    timer.cancel();
    if (error?.code === Code.unavailable) endpoint.failed();
    call.cancel();
    handlers.onEnd(error);
  };
  const silent = (): void => end(clientErrors.endpointSilent(endpoint.address));
  const timer = endpoint.environment.after(firstResponseMs, silent);
  const receive = (bytes: Uint8Array): void => {
    if (ended) return;
    timer.cancel();
    endpoint.succeeded();
    let message: Res;
    try {
      message = method.response.decode(bytes);
    } catch (error) {
      end(clientErrors.malformedResponse(error));
      return;
    }
    handlers.onMessage(handlers.isRaw === true ? message : messageWithToJson(method.response, message));
  };
  const call = endpoint.channel.stream(method.path, method.requestStream, { onMessage: receive, onEnd: end }, metadata);
  return {
    send: (request) => {
      if (!ended) call.send(method.request.encode(request));
    },
    finish: () => call.finish(),
    pause: () => call.pause(),
    resume: () => call.resume(),
    close: () => {
      ended = true;
      timer.cancel();
      call.cancel();
    },
    distrust: () => endpoint.failed(),
  };
}
