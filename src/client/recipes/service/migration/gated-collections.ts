// Lets the collections of a cell wait for the gate, although they are built without a request. [compat:data]

import type { MethodDescriptor } from '../../../../../proto/wire.js';
import { sharingTimeout } from '../../../base/serial.js';
import type { CollectionAccess } from '../../../collection/collection.js';
import type { Connection } from '../../../connection/connection.js';
import { admitRequest } from '../../../connection/direct-writes.js';
import { rootOf } from '../../../connection/namespace.js';
import type { CallKind, UnaryOptions } from '../../../connection/options.js';
import { Kv } from '../../../kv/kv.js';
import { NearCache } from '../../../watch/near-cache.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { UpgradeGate } from './gate.js';

/** It is a namespace with the prefix of `base`, so that everything which belongs to a client still finds it. */
function gated(base: Connection, gate: UpgradeGate): Connection {
  const unary = async <Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: UnaryOptions = {},
    onUncertain?: () => void,
  ): Promise<Res> => {
    const passing = gate.pass(options);
    if (passing === undefined) return base.unary(method, request, kind, options, onUncertain);
    admitRequest(method.path, request, kind);
    const remaining = sharingTimeout(base.environment, options);
    await passing;
    return base.unary(method, request, kind, { ...options, ...remaining() }, onUncertain);
  };
  return {
    environment: base.environment,
    tracer: base.tracer,
    namespace: base.namespace ?? { root: rootOf(base), prefix: Buffer.of() },
    get closed() {
      return base.closed;
    },
    get binding() {
      return base.binding;
    },
    checkWatch: (range) => base.checkWatch?.(range),
    unary,
    async stream(method, handlers, signal) {
      await gate.pass(signal === undefined ? {} : { signal });
      return base.stream(method, handlers, signal);
    },
  };
}

/** A watch needs no gate: it sees each moved value as a put. */
export function gatedAccess({ connection: base, watches }: GroupAccess, gate: UpgradeGate): CollectionAccess {
  const connection = gated(base, gate);
  const kv = new Kv(connection);
  const cache = NearCache.open.bind(NearCache, connection, kv, watches);
  return { connection, kv, watches, cache, gate };
}
