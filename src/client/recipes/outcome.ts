// What the error of a write says about its effect.

import { RpcError } from '../../errors.js';
import { isRefused } from '../connection/timing.js';

export const mayHaveBeenApplied = (error: unknown): boolean =>
  !(error instanceof RpcError && error.retryable) && !isRefused(error);
