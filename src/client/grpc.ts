// Plain @grpc/grpc-js clients for all services, etcd's and Hexkeep's own. They do not retry or select endpoints: each
// call sends one request.

import { unpooled } from '../../proto/buffers.js';
import { AuthService } from '../../proto/gen/auth.js';
import { ChangesService } from '../../proto/gen/changes.js';
import { DiagnosticsService } from '../../proto/gen/diagnostics.js';
import { HealthService } from '../../proto/gen/health.js';
import {
  LimitsService,
  LocksService,
  PartitionsService,
  PipelineService,
  PlacementService,
  RoutingService,
  ServerService,
  SessionsService,
} from '../../proto/gen/hexkeep.js';
import {
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  type TxnRequestInit,
  WatchService,
} from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { TimeService } from '../../proto/gen/time.js';
import { UpgradeService } from '../../proto/gen/upgrade.js';
import { UsageService } from '../../proto/gen/usage.js';
import { ElectionService } from '../../proto/gen/v3election.js';
import { LockService } from '../../proto/gen/v3lock.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import { checkMessage } from './base/arguments.js';
import type { TlsOptions } from './base/environment.js';
import { messageWithToJson } from './base/json.js';
import { createCredentials } from './connection/grpc-credentials.js';
import { grpc } from './connection/grpc-js.js';
import { resolveGuards } from './connection/guard.js';

export type { TlsOptions };
/** The copy of grpc-js that these clients use. Take credentials, metadata and status codes from it. */
export { grpc };

/**
 * Credentials that accept the same certificates as etcd's clients, where `grpc.credentials.createSsl` applies OpenSSL's rules.
 * The server's certificate must be for `tls.serverName`, a host name or an IP address. Throws TypeError for unusable
 * certificates and keys.
 */
export function tlsCredentials(tls: TlsOptions & { readonly serverName: string }): grpc.ChannelCredentials {
  if (typeof tls.serverName !== 'string') throw new TypeError('tls.serverName: give the host of the server');
  return createCredentials(tls, tls.serverName);
}

export interface UnaryMethod<Req, Res> {
  (request: Req, metadata: grpc.Metadata, callback: grpc.requestCallback<Res>): grpc.ClientUnaryCall;
  (
    request: Req,
    metadata: grpc.Metadata,
    options: Partial<grpc.CallOptions>,
    callback: grpc.requestCallback<Res>,
  ): grpc.ClientUnaryCall;
  // `promisify` infers its type from the last overload.
  (request: Req, callback: grpc.requestCallback<Res>): grpc.ClientUnaryCall;
}

export interface ServerStreamMethod<Req, Res> {
  (request: Req, options?: Partial<grpc.CallOptions>): grpc.ClientReadableStream<Res>;
  (request: Req, metadata: grpc.Metadata, options?: Partial<grpc.CallOptions>): grpc.ClientReadableStream<Res>;
}

export interface BidiMethod<Req, Res> {
  (options?: Partial<grpc.CallOptions>): grpc.ClientDuplexStream<Req, Res>;
  (metadata: grpc.Metadata, options?: Partial<grpc.CallOptions>): grpc.ClientDuplexStream<Req, Res>;
}

type MethodOf<M> =
  M extends MethodDescriptor<infer _Req, infer ReqInit, infer Res, infer _ResInit>
    ? M['requestStream'] extends true
      ? BidiMethod<ReqInit, Res>
      : M['responseStream'] extends true
        ? ServerStreamMethod<ReqInit, Res>
        : UnaryMethod<ReqInit, Res>
    : never;

/** Has the methods of the service and those of `grpc.Client`: `close`, `waitForReady` and `getChannel`. */
export type ServiceClient<Service> = grpc.Client & { readonly [Name in keyof Service]: MethodOf<Service[Name]> };

export interface ServiceClientConstructor<Service> {
  /** `address` is `host:port`. */
  new (address: string, credentials: grpc.ChannelCredentials, options?: grpc.ClientOptions): ServiceClient<Service>;
  /** The service definition, for `makeClientConstructor` of another copy of grpc-js or for your own server. */
  readonly service: grpc.ServiceDefinition;
}

// biome-ignore lint/suspicious/noExplicitAny: one function for methods of every type.
type AnyMethod = MethodDescriptor<any, any, any, any>;

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

const definitionOf = ({ path, request, response, requestStream, responseStream }: AnyMethod) => ({
  path,
  requestStream,
  responseStream,
  requestSerialize: (message: unknown): Buffer => {
    checkMessage('request', message, request);
    // grpc-js keeps the first request of a stream for as long as that is open.
    const keep = responseStream ? unpooled : asBuffer;
    return keep(request.encode(path === KVService.txn.path ? resolveGuards(message as TxnRequestInit) : message));
  },
  requestDeserialize: (bytes: Buffer): unknown => request.decode(bytes),
  responseSerialize: (message: unknown): Buffer => asBuffer(response.encode(message)),
  responseDeserialize: (bytes: Buffer): unknown => messageWithToJson(response, response.decode(bytes)),
});

function clientOf<Service extends Readonly<Record<string, AnyMethod>>>(
  service: Service,
): ServiceClientConstructor<Service> {
  const methods = Object.entries(service);
  const name = methods[0]?.[1].path.split('/')[1] ?? '';
  const definition = Object.fromEntries(methods.map(([method, descriptor]) => [method, definitionOf(descriptor)]));
  return grpc.makeClientConstructor(definition, name) as unknown as ServiceClientConstructor<Service>;
}

export const KV = clientOf(KVService);
export const Watch = clientOf(WatchService);
export const Lease = clientOf(LeaseService);
export const Cluster = clientOf(ClusterService);
export const Maintenance = clientOf(MaintenanceService);
export const Auth = clientOf(AuthService);
export const Lock = clientOf(LockService);
export const Election = clientOf(ElectionService);
export const Health = clientOf(HealthService);

export const Partitions = clientOf(PartitionsService);
export const Routing = clientOf(RoutingService);
export const Placement = clientOf(PlacementService);
export const Sessions = clientOf(SessionsService);
export const Locks = clientOf(LocksService);
export const Limits = clientOf(LimitsService);
export const Usage = clientOf(UsageService);
export const Time = clientOf(TimeService);
export const Changes = clientOf(ChangesService);
export const Diagnostics = clientOf(DiagnosticsService);
export const Standby = clientOf(StandbyService);
export const Upgrade = clientOf(UpgradeService);
export const Server = clientOf(ServerService);
export const Pipeline = clientOf(PipelineService);
