// Requests to one member of a simulated cluster, without the retries of the client library.

import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import type { Channel } from '../../../src/client/base/environment.js';
import { errors, type RpcError, recognise } from '../../../src/errors.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { simEnvironment } from '../../sim/environment.js';
import type { Metadata, Request, Response } from '../model/target.js';

const METHODS = { ...KVService, ...LeaseService };
/** Simulated channels ignore these. */
const SETTINGS = { keepaliveTimeMs: 0, keepaliveTimeoutMs: 0, connectTimeoutMs: 0 };

export const channelTo = (runtime: Runtime, name: string): Channel =>
  simEnvironment(runtime).channel(`${name}:2379`, SETTINGS, () => {});

export function callOnce(
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
  channel: Channel,
  one: { readonly method: Request['method']; readonly request: object },
  timeoutMs: number,
  metadata: Metadata = {},
): Promise<Response> {
  const { path, request, response, requestStream } = METHODS[one.method];
  const body = request.encode(one.request as never);
  return new Promise((resolve, reject) => {
    const done = (error: RpcError | undefined, bytes?: Uint8Array): void =>
      bytes === undefined
        ? reject(error ? recognise(error) : new Error('there is no response'))
        : resolve(response.decode(bytes));
    if (!requestStream) return void channel.unary(path, body, clock.monotonicMs() + timeoutMs, done, metadata);
    const onMessage = (bytes: Uint8Array): void => done(undefined, bytes);
    const stream = channel.stream(path, false, { onMessage, onEnd: done }, metadata);
    stream.send(body);
    stream.finish();
    timers.after(timeoutMs, () => {
      done(errors.timeout());
      stream.cancel();
    });
  });
}
