// Reads a server stream as an async iterator, at the pace of its consumer.

import type { MethodDescriptor } from '../../../proto/wire.js';
import type { RpcError } from '../../errors.js';
import { withCallerStack } from '../base/caller-stack.js';
import { whenAborted } from '../base/cancellation.js';
import type { Connection } from './connection.js';

export interface ResponsesOptions {
  readonly signal: AbortSignal | undefined;
  /** The error for an aborted signal, or for a silent server. */
  readonly interrupted: () => RpcError;
  /** The longest wait for one response. By default there is no limit after the first. */
  readonly silentMsMax?: number;
}

/** Sends `request` and yields its responses. Rejects with RpcError. Leaving the loop cancels the stream. */
export async function* responsesOf<Req, ReqInit, Res, ResInit>(
  connection: Connection,
  method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
  request: ReqInit,
  { signal, interrupted, silentMsMax }: ResponsesOptions,
): AsyncGenerator<Res> {
  const queue: Res[] = [];
  let end: RpcError | 'complete' | undefined;
  let wake: (() => void) | undefined;
  const finish = (reason: RpcError | 'complete'): void => {
    end ??= reason;
    wake?.();
  };
  const onMessage = (response: Res): void => {
    queue.push(response);
    // Pauses after each response, because the consumer may be slower than the network.
    stream.pause();
    wake?.();
  };
  const stream = await connection.stream(method, { onMessage, onEnd: (error) => finish(error ?? 'complete') }, signal);
  const stopListening = whenAborted(signal, () => finish(interrupted()));
  const next = async (): Promise<void> => {
    const timer =
      silentMsMax === undefined ? undefined : connection.environment.after(silentMsMax, () => finish(interrupted()));
    await new Promise<void>((resolve) => {
      wake = resolve;
    });
    timer?.cancel();
  };
  try {
    if (signal?.aborted === true) throw withCallerStack(interrupted());
    stream.send(request);
    stream.finish();
    for (;;) {
      const response = queue.shift();
      if (response !== undefined) {
        yield response;
        if (end === undefined && queue.length === 0) stream.resume();
      } else if (end === 'complete') return;
      else if (end !== undefined) throw withCallerStack(end);
      else await next();
    }
  } finally {
    stopListening();
    stream.close();
  }
}
