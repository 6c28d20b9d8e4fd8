// A cluster with more members than replicas, in which one member after another gets the same requests.

import { expect } from 'vitest';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import type { NodeConfig } from '../../../src/config.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import type { RpcListenerOptions } from '../../../src/rpc/handlers.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { FakeCaller } from '../../support/fakes/call.js';

export type Name = keyof typeof RPCS;
export type Init<N extends Name> = Parameters<(typeof RPCS)[N]['request']['encode']>[0];
export type Response<N extends Name> = ReturnType<(typeof RPCS)[N]['response']['decode']>;

export const WAIT_MS = 120_000;
/** These rise from one member's turn to the next. */
const RISING = /^(header|rev|token|revision|\w+Revision)$/;

function comparable(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (Array.isArray(value)) return value.map(comparable);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, one]) => (RISING.test(name) ? [] : [[name, comparable(one)]])),
  );
}

export class Scene {
  readonly cluster: SimCluster;
  readonly dice: Dice;
  readonly listeners = new Map<string, RpcListenerOptions>();
  /** This member applies entries late in the groups that it follows. */
  lagging = '';

  constructor(seed: number, config: Partial<NodeConfig>) {
    this.cluster = new SimCluster(seed, 4, { replicationFactor: 3, ...config });
    this.dice = new Dice(seed);
    const { startNode } = this.cluster;
    this.cluster.startNode = (own, runtime, deps) => {
      const createFront: typeof deps.createFront = (options) => {
        this.listeners.set(own.name, options);
        return deps.createFront(options);
      };
      return startNode(own, runtime, { ...deps, createFront });
    };
  }

  async start(): Promise<void> {
    const { cluster } = this;
    await cluster.startAll();
    await cluster.world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
    await cluster.world.advance(15_000);
    for (const name of cluster.names) {
      const { system, groups } = this.services(name).router;
      for (const group of [system, ...groups]) {
        const apply = group.store.apply.bind(group.store);
        const lags = (): boolean => this.lagging === name && !group.leadership.isLeader;
        group.store.apply = (entries, conf) =>
          lags() && conf === undefined
            ? this.pause(15 + this.dice.below(15)).then(() => apply(entries))
            : apply(entries, conf);
      }
    }
  }

  services(name: string): NodeServices {
    return (this.cluster.node(name) ?? expect.unreachable()).services;
  }

  pause(ms: number): Promise<void> {
    return sleep(this.cluster.world, ms);
  }

  /** All messages of a stream that ends by itself. */
  async drain<N extends Name>(member: string, name: N): Promise<Response<N>[]> {
    const stream = new FakeCaller(this.listeners.get(member)?.methods ?? []).stream(RPCS[name].path);
    while (stream.status === undefined) await this.pause(5);
    expect(stream.status.message).toBe('');
    return stream.sent;
  }

  /** The response, or the message of a stream at position `at`. */
  async call<N extends Name>(member: string, name: N, request: Init<N>, token = '', at = 0): Promise<Response<N>> {
    const { path, requestStream, responseStream } = RPCS[name];
    const caller = new FakeCaller(this.listeners.get(member)?.methods ?? []);
    const metadata = token === '' ? {} : { token };
    if (!responseStream) return caller.unary(path, request, metadata);
    const stream = caller.stream(path, request, metadata);
    if (requestStream) stream.write(request);
    while (stream.sent.length <= at && stream.status === undefined) await this.pause(5);
    stream.context?.cancel(false);
    return stream.sent[at] ?? Promise.reject(new Error(stream.status?.message));
  }
}

/** One member's turn at the case of the method `N`. */
export class Turn<N extends Name> {
  /** What must be equal for all members. */
  readonly answers: unknown[] = [];
  readonly scene: Scene;
  readonly member: string;
  token = '';
  readonly #name: N;
  readonly #other: string;

  constructor(scene: Scene, name: N, member: string) {
    this.scene = scene;
    this.member = member;
    this.#name = name;
    this.#other = scene.dice.pick(scene.cluster.names.filter((other) => other !== member));
  }

  /** The request must succeed. `shown` selects the part of the response that is not about the member itself. */
  async ask(request: Init<N>, shown: (response: Response<N>) => unknown = (all) => all, at = 0): Promise<Response<N>> {
    const response = await this.scene.call(this.member, this.#name, request, this.token, at);
    this.answers.push(comparable(shown(response)));
    return response;
  }

  async refused(request: Init<N>, reason: string | RegExp): Promise<void> {
    const outcome = await this.here(this.#name, request).then(() => 'accepted', String);
    expect(outcome).toMatch(reason);
    this.answers.push(outcome);
  }

  here<M extends Name>(name: M, request: Init<M>): Promise<Response<M>> {
    return this.scene.call(this.member, name, request, this.token);
  }

  /** Changes the cluster through another member, which outdates this one's caches and replicas. */
  elsewhere<M extends Name>(name: M, request: Init<M>): Promise<Response<M>> {
    return this.scene.call(this.#other, name, request, this.token);
  }
}
