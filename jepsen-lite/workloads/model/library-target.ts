// Sends the model's requests through the connections of the client library, and records them in the run's history.

import type { Event } from '../../../proto/gen/kv.js';
import { KVService, type WatchRequest, type WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY } from '../../../proto/metadata.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import type { Connection } from '../../../src/client/connection/connection.js';
import { NamespacedConnection } from '../../../src/client/connection/namespace.js';
import type { CallKind } from '../../../src/client/connection/options.js';
import type { ClientStream } from '../../../src/client/connection/stream.js';
import { cancelError } from '../../../src/client/watch/watcher.js';
import { RpcError } from '../../../src/errors.js';
import type { Timers } from '../../../src/runtime/ports.js';
import { show } from '../../search/model/difference.js';
import { EVERYTHING } from '../../search/model/history.js';
import type { Profile } from '../../search/model/profile.js';
import {
  isKv,
  type KvMethod,
  type Metadata,
  type Request,
  type Response,
  type Target,
  type WatchConnection,
  type WatchListener,
} from '../../search/model/target.js';
import { operationOf, writesOf } from '../../search/model/validation.js';
import { reachesSequencer } from '../fault-classes.js';
import { hadNoEffect, operate } from '../operate.js';
import type { World } from '../types.js';
import type { PrefixObserver } from './observer.js';

/** The length of a request or response in the history. */
const SHOWN_LENGTH_MAX = 300;
/** The reasons for which the model expects a watch to be cancelled. Others concern logins and limits. */
const MODELLED_REASON = /^$|mvcc: /;

export interface Shape {
  readonly prefix: string;
  /** The library retries writes whose outcome is unknown. */
  readonly retriesWrites?: boolean;
  /** Each member's revisions must not go back, unless a fault may restart or replace members. */
  readonly checksMembers?: boolean;
  readonly profile: Profile;
}

function kindOf(one: Request<KvMethod>): CallKind {
  return writesOf(operationOf(one)).length > 0 ? 'once' : 'read';
}

export class LibraryTarget implements Target {
  /** Other workloads take revisions too, so those of this one are never consecutive. */
  readonly isOnePartition = false;
  readonly #world: World;
  readonly #prefix: string;
  readonly #observer: PrefixObserver;
  /** One for each caller. */
  readonly #connections: readonly Connection[];
  readonly #ofWatches: Connection;
  /** The processes of the history that have no open operation. A caller may send a write twice at the same time. */
  readonly #idle: number[] = [];
  #processes = 0;

  constructor(world: World, { prefix, profile, retriesWrites = false }: Shape, observer: PrefixObserver) {
    this.#world = world;
    this.#prefix = prefix;
    this.#observer = observer;
    const connect = (machine: number): Connection =>
      new NamespacedConnection(world.connection(`c${machine}`, { retryWrites: retriesWrites }), prefix);
    this.#connections = Array.from({ length: profile.callers }, (_, caller) => connect(caller));
    this.#ofWatches = connect(profile.callers + 1);
  }

  readonly after: Timers['after'] = (ms, action) => this.#ofWatches.environment.after(ms, action);

  call(one: Request, { [IDEMPOTENCY_KEY]: key, ...metadata }: Metadata, caller: number): Promise<Response> {
    if (!isKv(one)) throw new Error(`a profile must not send ${one.method}`);
    const connection = this.#connections[caller % this.#connections.length] as Connection;
    const method = KVService[one.method] as unknown as MethodDescriptor<object, object, Response, object>;
    const kind = kindOf(one);
    // The model's idempotency keys are the same in every run, and the cluster may remember those of the last one.
    const options =
      key === undefined ? { metadata } : { idempotencyKey: `${this.#prefix}${this.#observer.startRevision}-${key}` };
    return this.#recorded(one, kind, connection.unary(method, one.request, kind, options));
  }

  async #recorded({ method, request }: Request, kind: CallKind, sent: Promise<Response>): Promise<Response> {
    const process = this.#idle.pop() ?? this.#processes++;
    let isRetired = false;
    const retire = (): void => {
      isRetired = true;
    };
    const effect = kind === 'read' ? 'read' : 'write';
    await operate(
      this.#world,
      { number: 0, process, retire },
      method,
      show(request, SHOWN_LENGTH_MAX),
      effect,
      async () => show({ ...(await sent), header: (await sent).header?.revision }, SHOWN_LENGTH_MAX),
    );
    if (!isRetired) this.#idle.push(process);
    return sent;
  }

  /** A run that has failed closes its connections, and the workload must then stop. */
  tolerates(error: unknown): boolean {
    return error instanceof RpcError && !this.#ofWatches.closed;
  }

  readonly hadNoEffect: (error: unknown) => boolean = hadNoEffect;

  lacksSequencer(): boolean {
    return this.#world.partitions > 1 && !reachesSequencer(this.#world);
  }

  observe(listener: (event: Event) => void): void {
    this.#observer.listener = listener;
  }

  watch(listener: WatchListener): WatchConnection {
    let stream: ClientStream<WatchRequest> | undefined;
    const onMessage = (response: WatchResponse): void => {
      if (response.compactRevision > 0 || MODELLED_REASON.test(response.cancelReason)) {
        if (!listener.response(response)) stream?.pause();
        return;
      }
      // This discards an outdated token, so that the next stream logs in again.
      stream?.isOutdated?.(cancelError(response));
      stream?.close();
      listener.ended();
    };
    const opened = this.#ofWatches.stream(WatchService.watch, { onMessage, onEnd: () => listener.ended() }).then(
      (one) => {
        stream = one;
      },
      () => listener.ended(),
    );
    return {
      send: (request) => void opened.then(() => stream?.send(withKey(request))),
      resume: () => stream?.resume(),
      close: () => void opened.then(() => stream?.close()),
    };
  }
}

/** A watch of the empty key begins at the first key, but a namespace would not add its prefix to it. */
function withKey(request: WatchRequest): WatchRequest {
  const { createRequest } = request;
  if (createRequest === undefined || createRequest.key.length > 0) return request;
  return { ...request, createRequest: { ...createRequest, key: EVERYTHING.key } };
}
