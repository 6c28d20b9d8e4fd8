// Failures of calls in etcdctl's words.

import { Code, RpcError } from '../../src/errors.js';
import { fromUtf8 } from './text.js';

const NAMES = new Map<Code, string>([
  [Code.canceled, 'Canceled'],
  [Code.unknown, 'Unknown'],
  [Code.invalidArgument, 'InvalidArgument'],
  [Code.deadlineExceeded, 'DeadlineExceeded'],
  [Code.notFound, 'NotFound'],
  [Code.alreadyExists, 'AlreadyExists'],
  [Code.permissionDenied, 'PermissionDenied'],
  [Code.resourceExhausted, 'ResourceExhausted'],
  [Code.failedPrecondition, 'FailedPrecondition'],
  [Code.aborted, 'Aborted'],
  [Code.outOfRange, 'OutOfRange'],
  [Code.unimplemented, 'Unimplemented'],
  [Code.internal, 'Internal'],
  [Code.unavailable, 'Unavailable'],
  [Code.dataLoss, 'DataLoss'],
  [Code.unauthenticated, 'Unauthenticated'],
]);

/** A call that had no answer in time, most often since there was nobody to talk to. */
export const isLate = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.code === Code.deadlineExceeded ||
    (error.code === Code.unavailable && error.retryable && !/^(etcdserver|hexkeep): /.test(error.message)));

/** The caller is not allowed to make the request, so a retry cannot help. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RpcError &&
  [Code.permissionDenied, Code.unauthenticated, Code.invalidArgument].some((code) => code === error.code);

/** What servers say that do not know a method, and what that means. */
const MISSING: readonly (readonly [RegExp, string])[] = [
  [/hexkeep\.v1/, 'only Hexkeep can do that, and this server is another one, or older'],
  [/etcdserverpb/, 'is that the port for other members? Clients have a port of their own'],
];

/** As a byte string, ready to be written. For a late call etcdctl's words; `Context.reason` adds why. */
export const errorText = (error: unknown): string => fromUtf8(wordsOf(error));

function wordsOf(error: unknown): string {
  if (!(error instanceof RpcError)) return error instanceof Error ? error.message : String(error);
  if (isLate(error)) return 'context deadline exceeded';
  if (/^(etcdserver|mvcc|auth|election|mutex): /.test(error.message)) return error.message;
  const hint = error.code === Code.unimplemented ? MISSING.find(([service]) => service.test(error.message)) : undefined;
  const text = `rpc error: code = ${NAMES.get(error.code) ?? 'Unknown'} desc = ${error.message}`;
  return hint === undefined ? text : `${text}: ${hint[1]}`;
}
