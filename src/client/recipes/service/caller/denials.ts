// The server's refusal for a missing permission names no key, so a service adds the prefix that it needs.

import { withAdvice } from '../../../../errors/rpc-error.js';
import { errors, type RpcError } from '../../../../errors.js';
import { storedKey } from '../../../connection/namespace.js';
import type { GroupAccess } from '../../ownership/context.js';
import { utf8 } from '../../shared/reader.js';

/** Settles like `work`. The refusal of a call may be that of its owner, whose method may also use other keys. */
export const explainingDenial = <T>(access: GroupAccess, work: Promise<T>, isCall = false): Promise<T> =>
  work.catch((error: unknown) => {
    throw explained(access, error, isCall);
  });

function explained({ connection, layout }: GroupAccess, error: unknown, isCall: boolean): unknown {
  // A method or a query may throw an error of its own with the same code.
  if (!errors.permissionDenied.is(error)) return error;
  const prefix = JSON.stringify(utf8(storedKey(connection, `${layout.name}/`)));
  const others = isCall ? ', and its workers also the other keys that the method uses' : '';
  return withAdvice(
    error as RpcError,
    `the users of this service need to read and write the prefix ${prefix}${others}`,
  );
}
