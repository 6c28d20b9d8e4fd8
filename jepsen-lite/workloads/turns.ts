// Shared by the lock and election workloads: a worker acquires a lock or leadership, holds it for a while, and releases
// it.

import type { CompareInit } from '../../proto/gen/rpc.js';
import type { Client, Session } from '../../src/client/index.js';
import type { Json } from '../history/types.js';
import { NoEffect, observed, operate, settled } from './operate.js';
import type { Worker, World } from './types.js';

const TTL_SECONDS = 2;
/** How long a lock or election may stay taken after all holders have released it. */
const LATE_MS = 8_000;
/** First process number for `lost` events. */
const LOSS_PROCESS = 10_000;
const LONG_PATIENCE_MS = 4_000;
const SHORT_PATIENCE = 0.4;

/** A held lock or leadership. */
export interface Turn {
  readonly token: number;
  readonly signal: AbortSignal;
}

/** An acquired lock. The client library's `HeldLock` satisfies this interface. */
export interface Holding extends Turn {
  readonly held: boolean;
  guard(): CompareInit;
  release(): Promise<void>;
}

export type OpenSession = (client: Client) => Promise<Session>;

/** A worker's machine, client, and the session that its locks depend on. */
export class Place {
  readonly client: Client;
  readonly machine: string;
  readonly #open: OpenSession;
  #session: Session | undefined;

  constructor(world: World, machine: string, open: OpenSession = ({ lease }) => lease.session(TTL_SECONDS)) {
    this.client = world.client(machine);
    this.machine = machine;
    this.#open = open;
  }

  /** The current session, or a new one if it has ended. Undefined if none can be opened now. */
  async session(): Promise<Session | undefined> {
    if (this.#session?.alive !== true) this.#session = await this.#open(this.client).catch(() => undefined);
    return this.#session;
  }

  abandon(): void {
    this.#session?.abandon();
  }
}

interface ReadLimitOptions<T extends Turn> {
  /** The operation names under which acquiring and releasing are recorded in the test history. */
  readonly functions: readonly [ask: string, giveUp: string];
  /** Identifies the lock or election in recorded operations: `{lock: name}` or `{election: name}`. */
  readonly of: { readonly [kind: string]: string };
  /** Extra fields recorded with the invocation (`asked`) and with its success (`had`). */
  readonly asked?: object;
  readonly had?: object;
  /** Resolves to undefined if a try-lock found the lock taken. */
  take(timeoutMs: number): Promise<T | undefined>;
  work(turn: T): Promise<void>;
  giveUp(turn: T): Promise<unknown>;
}

export async function takeTurn<T extends Turn>(
  world: World,
  worker: Worker,
  options: ReadLimitOptions<T>,
): Promise<void> {
  const { functions, of, asked, had, take, work, giveUp } = options;
  let turn: T | undefined;
  await operate(world, worker, functions[0], { ...of, ...asked }, 'read', async (): Promise<Json> => {
    turn = await take(patience(world));
    if (turn === undefined) throw new NoEffect('taken');
    const { signal, token } = turn;
    const recordLoss = (): void => observed(world, LOSS_PROCESS + worker.number, 'lost', { ...of, token });
    if (signal.aborted) recordLoss();
    else signal.addEventListener('abort', recordLoss, { once: true });
    return { ...of, ...had, token };
  });
  if (turn === undefined) return;
  const mine = turn;
  await work(mine);
  const id = { ...of, token: mine.token };
  await operate(world, worker, functions[1], id, 'write', async () => {
    await giveUp(mine);
    return id;
  });
}

/**
 * A caller's timeout in ms. Some callers give up while their session stays alive, to test that their queue entries and
 * abandoned attempts do not block others.
 */
const patience = ({ random }: World): number =>
  random.float() < SHORT_PATIENCE ? 50 + random.below(800) : LONG_PATIENCE_MS;

/** Whether holders learn of a loss in time. A frozen process, or one with extreme clock drift, cannot. */
export const learnsOfLossesInTime = ({ faults }: World): boolean =>
  !faults.has('freezeClient') && !faults.has('wildDrift');

/**
 * Checks that a new client can soon acquire each name, once all holders have released it but their sessions are still
 * alive. `take` resolves to the release function.
 */
export async function assertAllFree(
  world: World,
  names: readonly string[],
  take: (client: Client, name: string, session: Session, timeoutMs: number) => Promise<() => Promise<unknown>>,
): Promise<void> {
  const client = world.client('late');
  const session = await settled(world, () => client.lease.session(TTL_SECONDS));
  for (const name of names) {
    const giveUp = await take(client, name, session, LATE_MS).catch(async (error: Error) => {
      const { kvs } = await client.kv.prefix(`${name}/`, { sortBy: 'CREATE', order: 'ascend' });
      const queue = kvs.map((kv) => `${Buffer.from(kv.key).toString()} since revision ${kv.createRevision}`);
      const there = queue.length === 0 ? 'empty' : queue.join(', ');
      throw new Error(`${name} is not free although all holders released it: ${error.message}; queue: ${there}`);
    });
    // A failed release is retried in the background.
    await giveUp().catch(() => {});
  }
  session.abandon();
}
