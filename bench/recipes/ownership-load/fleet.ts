// One group as the benchmark sees it: the processes of its workers, and a router that sends them requests over TCP.

import { type ChildProcess, fork } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { Client, type Owner, type OwnerRouter, type OwnershipGroup } from '../../../src/client/index.js';
import { track } from '../../../test/support/harness/cleanup.js';
import { sleep, until } from '../../../test/support/harness/wait.js';
import type { Command, Term, WorkerSetup } from './host.js';

const HOST = fileURLToPath(new URL('./host.js', import.meta.url));
const WAIT_MS = 600_000;
const BEHIND_MS_MAX = 1_000;

/** The results of one run, by row title. */
export type Figures = Record<string, number>;

export const cellIds = (count: number): string[] => Array.from({ length: count }, (_, i) => `cell-${i}`);

export class Host {
  readonly process: ChildProcess;

  constructor(endpoints: readonly string[], group: string) {
    this.process = fork(HOST, [endpoints.join(','), group]);
    track(this.process);
  }

  /** Runs one command at a time. */
  run(command: Command): Promise<Term[]> {
    return new Promise((resolve, reject) => {
      const exited = (): void => reject(new Error(`a worker process exited during the command ${command.kind}`));
      this.process.once('exit', exited).once('message', (terms: Term[]) => {
        this.process.off('exit', exited);
        resolve(terms);
      });
      this.process.send(command);
    });
  }

  async join(...workers: readonly WorkerSetup[]): Promise<this> {
    await this.run({ kind: 'join', workers });
    return this;
  }
}

/** A connection to one worker, which responds in order. HTTP would use more CPU time than the recipe itself. */
class Link {
  readonly socket: Socket;
  readonly #waiting: ((isServed: boolean) => void)[] = [];

  constructor(address: string) {
    const [host, port] = address.split(':') as [string, string];
    this.socket = connect({ host, port: Number(port), noDelay: true });
    this.socket.on('data', (responses: Buffer) => {
      for (const response of responses) this.#waiting.shift()?.(response === 1);
    });
    this.socket.on('error', () => this.socket.destroy());
    this.socket.on('close', () => {
      for (const resolve of this.#waiting.splice(0)) resolve(false);
    });
  }

  async isServed(id: string): Promise<boolean> {
    if (this.socket.destroyed) return false;
    this.socket.write(`${id}\n`);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

export class Fleet {
  readonly client: Client;
  readonly group: OwnershipGroup;
  readonly router: OwnerRouter;
  readonly hosts: Host[] = [];
  readonly #endpoints: readonly string[];
  readonly #name: string;
  readonly #links = new Map<string, Link>();
  /** When the directory last changed. */
  #changedMs = 0;

  private constructor(endpoints: readonly string[], name: string, client: Client, router: OwnerRouter) {
    this.#endpoints = endpoints;
    this.#name = name;
    this.client = client;
    this.group = client.ownership.group(name);
    this.router = router;
    router.directory.onChange(() => {
      this.#changedMs = performance.now();
    });
  }

  static async open(endpoints: string[], name: string): Promise<Fleet> {
    const client = new Client({ endpoints });
    return new Fleet(endpoints, name, client, await client.ownership.group(name).router());
  }

  host(): Host {
    const host = new Host(this.#endpoints, this.#name);
    this.hosts.push(host);
    return host;
  }

  /** Waits until `cells` have owners, and none has changed for `quietMs` since this call. */
  async rest(cells: number, quietMs: number): Promise<void> {
    const beganMs = performance.now();
    const isQuiet = (): boolean => performance.now() - Math.max(beganMs, this.#changedMs) > quietMs;
    await until('every cell has an owner', () => this.router.directory.size === cells && isQuiet(), WAIT_MS);
  }

  /** Sends requests as a Poisson process until `signal` aborts, and resolves when they are done. Rejects if one has failed. */
  async load(
    perSecond: number,
    pick: () => string,
    signal: AbortSignal,
    onServed: (owner: Owner, ms: number) => void,
  ): Promise<void> {
    const errors: unknown[] = [];
    let inFlight = 0;
    for (let dueMs = performance.now(); !signal.aborted; dueMs -= (1_000 * Math.log(1 - Math.random())) / perSecond) {
      // A generator that is behind must still let responses in. On a machine that is too busy, the rate falls instead.
      await sleep(Math.max(0, dueMs - performance.now()));
      dueMs = Math.max(dueMs, performance.now() - BEHIND_MS_MAX);
      const [id, beganMs] = [pick(), performance.now()];
      inFlight++;
      void this.router
        .send(id, (owner) => this.#deliver(id, owner))
        .then((owner) => onServed(owner, performance.now() - beganMs))
        .catch((error: unknown) => errors.push(error))
        .finally(() => inFlight--);
    }
    await until('all requests are done', () => inFlight === 0, WAIT_MS);
    if (errors.length > 0) throw new Error(`${errors.length} requests failed`, { cause: errors[0] });
  }

  async #deliver(id: string, owner: Owner): Promise<Owner> {
    const link = this.#links.get(owner.address) ?? new Link(owner.address);
    this.#links.set(owner.address, link);
    if (await link.isServed(id)) return owner;
    throw new Error(`${owner.name} does not own ${id}`);
  }

  close(): void {
    this.client.close();
    for (const { socket } of this.#links.values()) socket.destroy();
    for (const { process } of this.hosts) process.kill('SIGKILL');
  }
}
