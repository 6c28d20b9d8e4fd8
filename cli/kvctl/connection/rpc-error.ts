// Formats RPC errors as etcdctl does.

import { Code, errors, RpcError } from '../../../src/errors.js';
import { fromUtf8 } from '../text.js';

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

/** Whether a request got no response in time, usually because no server was reachable. */
export const isLate = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.code === Code.deadlineExceeded ||
    (error.code === Code.unavailable && error.retryable && !/^(etcdserver|hexkeep): /.test(error.message)));

/** The caller is not allowed to make the request, so a retry cannot help. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RpcError &&
  [Code.permissionDenied, Code.unauthenticated, Code.invalidArgument].some((code) => code === error.code);

/** Hints for an Unimplemented error, by the service that its message names. */
const MISSING: readonly (readonly [RegExp, string])[] = [
  [/hexkeep\.(\w+\.)?v1/, 'this command needs Hexkeep, and the server is etcd or an older release'],
  [/etcdserverpb/, 'this may be the peer port; use the client port'],
];

/** The server's message is fixed, because clients recognise the error by it. */
const OTHER_ROLES = 'A superseded cluster says this too: run "kvctl standby status"';

/**
 * Returns the error's message as a byte string. A timeout gets etcdctl's wording, to which `Context.reason` adds the
 * cause.
 */
export const errorText = (error: unknown): string => fromUtf8(messageOf(error));

function messageOf(error: unknown): string {
  if (!(error instanceof RpcError)) return Error.isError(error) ? error.message : String(error);
  if (isLate(error)) return 'context deadline exceeded';
  if (/^(etcdserver|mvcc|auth|election|mutex): /.test(error.message)) return error.message;
  const hint = error.code === Code.unimplemented ? MISSING.find(([service]) => service.test(error.message)) : undefined;
  const text = `rpc error: code = ${NAMES.get(error.code) ?? 'Unknown'} desc = ${error.message}`;
  if (errors.switchedOver.is(error)) return `${text}. ${OTHER_ROLES}`;
  return hint === undefined ? text : `${text}: ${hint[1]}`;
}
