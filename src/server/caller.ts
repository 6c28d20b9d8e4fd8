// The caller of a request, as authorization, limits and the audit log see it.
import type { CallContext } from '../rpc/handlers.js';

/** A caller's network address (`peer`) and credentials. */
export type Caller = Pick<CallContext, 'peer' | 'commonName' | 'metadata' | 'record'>;
