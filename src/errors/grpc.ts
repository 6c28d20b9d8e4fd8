// Errors of the gRPC protocol and the JSON gateway. Most messages are those of Go's libraries, which clients may match on.

import { Code, define, RpcError } from './rpc-error.js';

export const grpcErrors = {
  contextCanceled: define(Code.canceled, 'context canceled'),
  contextDeadlineExceeded: define(Code.deadlineExceeded, 'context deadline exceeded'),
  unknownHealthService: define(Code.notFound, 'unknown service'),
  compressedWithoutEncoding: define(Code.internal, 'grpc: compressed flag set with identity or empty encoding'),
  unsupportedEncoding: (encoding: string): RpcError =>
    new RpcError(Code.unimplemented, `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`),
  messageTooLarge: (bytes: number, max: number): RpcError =>
    new RpcError(Code.resourceExhausted, `grpc: received message larger than max (${bytes} vs. ${max})`),
  malformedRequest: (reason: string): RpcError =>
    new RpcError(Code.internal, `grpc: error unmarshalling request: ${reason}`),
  invalidTimeout: (value: string): RpcError => new RpcError(Code.invalidArgument, `invalid grpc-timeout: ${value}`),
  invalidJson: (reason: string): RpcError => new RpcError(Code.invalidArgument, reason),
  jsonTooLarge: (max: number): RpcError =>
    new RpcError(Code.resourceExhausted, `a request has at most ${max} bytes of JSON: --max-request-bytes allows more`),
} as const;
