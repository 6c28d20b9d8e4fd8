// Errors of the Diagnostics service.

import { Code, define, RpcError } from './rpc-error.js';

export const diagnosticsErrors = {
  diagnosticsUnsupported: define(Code.unimplemented, 'hexkeep: this server collects no diagnostics'),
  profileUnsupported: define(Code.unimplemented, 'hexkeep: an embedded server cannot be profiled; profile its process'),
  profileDisabled: define(
    Code.failedPrecondition,
    'hexkeep: without authentication, CPU profiles need a member that was started with --enable-pprof',
  ),
  profileRunning: define(Code.failedPrecondition, 'hexkeep: this member is already recording a CPU profile'),
  profileTooLong: (msMax: number): RpcError =>
    new RpcError(Code.invalidArgument, `hexkeep: a CPU profile can last at most ${msMax / 1_000} s`),
};
