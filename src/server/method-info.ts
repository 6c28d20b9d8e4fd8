// Joins the rows of method-table.ts with the generated descriptors.

import { RPCS } from '../../proto/gen/rpcs.js';
import type { Codec } from '../../proto/wire.js';
import { invariant } from '../errors.js';
import { type Callers, HTTP_ROW, ROWS, type Row, type Traits } from './method-table.js';
import type { Keys, Leases } from './request-keys.js';
import type { Verb } from './verbs.js';

export interface MethodInfo<Req> extends Traits<Req> {
  readonly path: string;
  /** `http` is a health endpoint, the metrics or a static page rather than an RPC. */
  readonly kind: 'unary' | 'serverStream' | 'bidi' | 'http';
  readonly isStream: boolean;
  readonly gateway: readonly string[];
  /** Who may call this method in general. `callersOf` can allow more callers for a request. */
  readonly callers: Callers;
  /** Who may make this request. `protectsStatus`: see NodeConfig.authProtectStatus. */
  callersOf(request: Req, protectsStatus: boolean): Callers;
  /** The key ranges that a request names, excluding keys attached to the leases that it names. */
  readonly keys: Keys<Req>;
  readonly leases: Leases<Req>;
  /** Whether `isWrite` is false for some requests. */
  readonly mayOnlyRead: boolean;
  /** Whether `request` may change data or the cluster's configuration. */
  isWrite(request: Req): boolean;
  verbOf(request: Req): Verb;
}

function infoOf<Req>(path: string, kind: MethodInfo<Req>['kind'], row: Row<Req>): MethodInfo<Req> {
  const [callers, access, keys, leases, gateway, traits] = row;
  const isStream = kind === 'serverStream' || kind === 'bidi';
  const verb = traits.verb ?? (callers === 'root' ? 'admin' : undefined);
  const callersOf = (request: Req, protectsStatus: boolean): Callers =>
    traits.isPublicStatus(request) ? (protectsStatus ? 'users' : 'everybody') : callers;
  const isWrite = (request: Req): boolean => access === 'write' || keys(request).some((one) => one.access === 'write');
  const verbOf = (request: Req): Verb => verb ?? (isWrite(request) ? 'write' : 'read');
  const derived = { isStream, gateway: [gateway].flat(), callersOf, mayOnlyRead: access === 'read', isWrite, verbOf };
  return { path, kind, callers, keys, leases, ...derived, ...traits };
}

const reflection = RPCS['ServerReflection.serverReflectionInfo'];
/** Reflection v1alpha differs from v1 only in its name. */
export const reflectionAlpha = { ...reflection, path: reflection.path.replace('.v1.', '.v1alpha.') };

/** All RPCs, by path. */
export const METHODS: ReadonlyMap<string, MethodInfo<never>> = new Map(
  Object.entries(ROWS).flatMap(([name, row]) => {
    const rpc = RPCS[name as keyof typeof RPCS];
    const kind = rpc.requestStream ? 'bidi' : rpc.responseStream ? 'serverStream' : 'unary';
    const paths = rpc === reflection ? [rpc.path, reflectionAlpha.path] : [rpc.path];
    return paths.map((path) => [path, infoOf<never>(path, kind, row)] as const);
  }),
);

export function methodInfo<Req, Init>({ path }: { path: string; request: Codec<Req, Init> }): MethodInfo<Req> {
  const info = METHODS.get(path);
  invariant(info !== undefined, `${path} has no row in the method table`);
  return info as MethodInfo<Req>;
}

/** A read of keys, which the probes stand for. */
export const RANGE = infoOf(RPCS['KV.range'].path, 'unary', ROWS['KV.range']);

export const routeInfo = (path: string): MethodInfo<unknown> => infoOf(path, 'http', HTTP_ROW);
