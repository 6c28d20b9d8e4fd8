// The faults of a run. Each seed has all of them, in its own order and with its own durations. Each begins at a request of
// a program, because a fault at a random time would rarely meet one.

import type { EventEmitter } from 'node:events';
import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import type { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Channel, type ClientEnvironment, Code, RpcError } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

/** Longer than the default timeout of a request and the default TTL of a session together. */
const FAULT_MS_MAX = 25_000;
const FAULT_MS_MIN = 2_000;
/** The next fault begins within this time, so faults often overlap. */
const BETWEEN_FAULTS_MS_MAX = 8_000;
/** A fault waits this long for a request. */
const TRIGGER_MS_MAX = 3_000;
const LATE_REQUEST_MS_MAX = 15_000;
/** The time that a supervisor allows between SIGTERM and SIGKILL. */
const TERMINATION_MS = 20_000;
const WRITES = /\/(Put|Txn|DeleteRange|Run)$/;

interface Victim {
  readonly pid: number;
  readonly machine: SimNode;
  readonly events: EventEmitter;
  kill(): void;
}

type Fault = (victim: Victim, forMs: number) => Promise<unknown>;

const connectionLost = (): RpcError => new RpcError(Code.unavailable, 'connection lost');

export class Faults {
  /** What has happened, for the report of a failure. */
  readonly log: string[] = [];
  /** The number of writes whose responses were dropped. */
  responsesLost = 0;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  /** The share of the responses that get lost, and the methods that they belong to. */
  #loss: { readonly share: number; readonly paths: RegExp } | undefined;
  #delaysWrites = false;
  #onRequest: ((from: Victim, path: string) => void) | undefined;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = cluster.world.randomOf('faults');
  }

  /** Decides whether the response to a request gets lost. The default is a write to another service. */
  losesResponse(path = '/Put'): boolean {
    return this.#loss?.paths.test(path) === true && this.#random.float() < this.#loss.share;
  }

  readonly #kinds: Readonly<Record<string, Fault>> = {
    outage: (_, forMs) => this.#stopMembers(2 + this.#random.below(2), forMs),
    'member killed': (_, forMs) => this.#stopMembers(1, forMs),
    'responses lost': async (_, forMs) => {
      this.#loss = { share: this.#random.below(2) === 0 ? 1 : 0.3, paths: this.#random.below(4) === 0 ? /./ : WRITES };
      await sleep(this.#cluster.world, forMs);
      this.#loss = undefined;
    },
    'writes late': async (_, forMs) => {
      this.#delaysWrites = true;
      await sleep(this.#cluster.world, forMs / 5);
      this.#delaysWrites = false;
      await sleep(this.#cluster.world, LATE_REQUEST_MS_MAX);
    },
    'program killed': async (victim) => {
      await sleep(this.#cluster.world, this.#random.float());
      victim.kill();
    },
    'program terminated': async (victim) => {
      if (victim.events.emit('SIGTERM')) await sleep(this.#cluster.world, this.#random.float() * TERMINATION_MS);
      victim.kill();
    },
    'program paused': async ({ machine }, forMs) => {
      machine.freeze();
      await sleep(this.#cluster.world, forMs);
      machine.thaw();
    },
    'program cut off': async ({ machine }, forMs) => {
      const { names, network } = this.#cluster;
      for (const name of names) network.cut(machine.name, name);
      await sleep(this.#cluster.world, forMs);
      for (const name of names) network.heal(machine.name, name);
    },
  };

  /** Resolves when all faults have ended. */
  async run(): Promise<void> {
    const left = Object.entries(this.#kinds);
    const running: Promise<unknown>[] = [];
    while (left.length > 0) {
      await sleep(this.#cluster.world, this.#random.float() * BETWEEN_FAULTS_MS_MAX);
      const [[name, fault]] = left.splice(this.#random.below(left.length), 1) as [[string, Fault]];
      const forMs = FAULT_MS_MIN + this.#random.below(FAULT_MS_MAX - FAULT_MS_MIN);
      const victim = await this.#nextSender();
      this.log.push(`${Math.round(this.#cluster.world.nowMs)} ms: ${name} (process ${victim.pid}, ${forMs} ms)`);
      running.push(fault(victim, forMs));
    }
    await Promise.all(running);
  }

  /** Resolves at one of the next writes, or else at any later request. */
  #nextSender(): Promise<Victim> {
    const giveUpMs = this.#cluster.world.nowMs + TRIGGER_MS_MAX;
    let skipped = this.#random.below(4);
    return new Promise((resolve) => {
      this.#onRequest = (from, path) => {
        if (this.#cluster.world.nowMs > giveUpMs || (WRITES.test(path) && skipped-- === 0)) resolve(from);
      };
    });
  }

  async #stopMembers(count: number, forMs: number): Promise<void> {
    const cluster = this.#cluster;
    // The request is then on its way, in a log, or applied.
    await sleep(this.#cluster.world, this.#random.float() * 5);
    const first = this.#random.below(2) === 0 ? cluster.leader : cluster.names[this.#random.below(3)];
    const names = [...new Set([first ?? [], cluster.names].flat())].slice(0, count);
    for (const name of names) cluster.crash(name);
    await sleep(this.#cluster.world, forMs);
    for (const name of names) void cluster.start(name);
  }

  /** Returns an environment whose channels suffer the faults. */
  inject(environment: ClientEnvironment, process: Victim): ClientEnvironment {
    return {
      ...environment,
      channel: (...settings) => {
        const channel = environment.channel(...settings);
        const unary = this.#unary(channel.unary.bind(channel), environment, process);
        return Object.assign(channel, { unary, stream: this.#stream(channel.stream.bind(channel), process) });
      },
    };
  }

  #unary(send: Channel['unary'], environment: ClientEnvironment, process: Victim): Channel['unary'] {
    return (path, request, deadlineMs, done, metadata) => {
      this.#onRequest?.(process, path);
      if (this.#delaysWrites && WRITES.test(path) && this.#random.below(2) === 0) {
        const sendLate = (): unknown => send(path, request, Number.POSITIVE_INFINITY, () => {}, metadata);
        this.#cluster.world.after(this.#random.float() * LATE_REQUEST_MS_MAX, sendLate);
        environment.defer(() => done(connectionLost(), undefined));
        return { cancel: () => {} };
      }
      const receive: typeof done = (error, response) => {
        if (error !== undefined || !this.#drops(path)) done(error, response);
        else done(connectionLost(), undefined);
      };
      return send(path, request, deadlineMs, receive, metadata);
    };
  }

  /** A stream cannot skip a message, so it breaks instead. */
  #stream(open: Channel['stream'], process: Victim): Channel['stream'] {
    return (path, needsLeader, { onMessage, onEnd }, metadata) => {
      let isBroken = false;
      const receive = (message: Uint8Array): void => {
        isBroken = this.#drops(path);
        if (isBroken) stream.cancel();
        else onMessage(message);
      };
      const end: typeof onEnd = (error) => onEnd(isBroken ? connectionLost() : error);
      const stream = open(path, needsLeader, { onMessage: receive, onEnd: end }, metadata);
      const send = (message: Uint8Array): void => {
        this.#onRequest?.(process, path);
        stream.send(message);
      };
      return { ...stream, send };
    };
  }

  #drops(path: string): boolean {
    const isLost = this.losesResponse(path);
    if (isLost) this.responsesLost++;
    return isLost;
  }
}
