// Applies --auth-jwt-token, --max-request-bytes and --max-recv-bytes to every request and stream.

import type { CallMetadata, Channel, ClientEnvironment } from '../../../src/client/base/environment.js';
import { Code, clientErrors, errors, type RpcError, recognise } from '../../../src/errors.js';
import type { GlobalOptions } from '../syntax/flag.js';

export type ChannelFlags = Pick<GlobalOptions, 'authJwtToken' | 'maxRecvBytes' | 'maxRequestBytes'>;

/** Returns the error that Go's gRPC library would give if `message` is too large. 0 or less means unlimited. */
function sizeError(action: string, message: Uint8Array, bytesMax: number): RpcError | undefined {
  if (bytesMax <= 0 || message.length <= bytesMax) return undefined;
  return clientErrors.messageTooLarge(action, message.length, bytesMax);
}

/** Called with an error that reopening a stream would only repeat. The client library reopens watches after any error. */
type OnFatal = (error: RpcError) => void;

/** A token from a login can be renewed. One from --auth-jwt-token cannot, and neither can a certificate. */
const isLastingRefusal = ({ code, message }: RpcError, { authJwtToken }: ChannelFlags): boolean =>
  code === Code.unauthenticated && (authJwtToken !== '' || /\bcertificate\b/.test(message));

function wrapChannel(
  channel: Channel,
  flags: ChannelFlags,
  defer: ClientEnvironment['defer'],
  onFatal: OnFatal,
): Channel {
  const requestError = (message: Uint8Array) => sizeError('trying to send', message, flags.maxRequestBytes);
  const responseError = (message: Uint8Array) => sizeError('grpc: received', message, flags.maxRecvBytes);
  const withToken = (metadata: CallMetadata | undefined): CallMetadata | undefined =>
    flags.authJwtToken === '' ? metadata : { ...metadata, token: flags.authJwtToken };
  return {
    connect: () => channel.connect(),
    get isUnreachable() {
      return channel.isUnreachable;
    },
    trouble: async () => channel.trouble?.(),
    close: () => channel.close(),
    unary(path, request, deadlineMs, done, metadata) {
      const refusal = requestError(request);
      if (refusal !== undefined) {
        defer(() => done(refusal, undefined));
        return { cancel: () => undefined };
      }
      const checked: typeof done = (error, response) => {
        const failure = error ?? (response && responseError(response));
        if (failure !== undefined && errors.authFailed.is(recognise(failure))) onFatal(failure);
        done(failure, failure === undefined ? response : undefined);
      };
      return channel.unary(path, request, deadlineMs, checked, withToken(metadata));
    },
    stream(path, needsLeader, handlers, metadata) {
      let hasEnded = false;
      const onEnd = (error: RpcError | undefined): void => {
        if (hasEnded) return;
        hasEnded = true;
        if (error !== undefined && isLastingRefusal(error, flags)) onFatal(error);
        handlers.onEnd(error);
      };
      const abort = (error: RpcError): void => {
        onFatal(error);
        onEnd(error);
        stream.cancel();
      };
      const onMessage = (message: Uint8Array): void => {
        const failure = responseError(message);
        if (failure !== undefined) abort(failure);
        else if (!hasEnded) handlers.onMessage(message);
      };
      const stream = channel.stream(path, needsLeader, { onMessage, onEnd }, withToken(metadata));
      return {
        send(message) {
          const refusal = requestError(message);
          if (refusal === undefined) stream.send(message);
          else defer(() => abort(refusal));
        },
        finish: () => stream.finish(),
        pause: () => stream.pause(),
        resume: () => stream.resume(),
        cancel: () => stream.cancel(),
      };
    },
  };
}

export const withChannelFlags = (
  environment: ClientEnvironment,
  flags: ChannelFlags,
  onFatal: OnFatal,
): ClientEnvironment => ({
  ...environment,
  channel: (...args) => wrapChannel(environment.channel(...args), flags, environment.defer, onFatal),
});
