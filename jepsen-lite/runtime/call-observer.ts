// Lets a check see the calls of all simulated clients, before any retry hides their failures.

import type { RpcError } from '../../src/errors.js';

export interface StartedCall {
  /** The names of the two machines. */
  readonly client: string;
  readonly member: string;
  readonly path: string;
  /** Only of a unary call. */
  readonly request?: Uint8Array;
  /** Whether a stream has asked to end when its member has no leader. */
  readonly needsLeader?: boolean;
}

/** Returns the function to call if the call fails or is cancelled. */
export type CallObserver = (call: StartedCall) => (error: RpcError) => void;
