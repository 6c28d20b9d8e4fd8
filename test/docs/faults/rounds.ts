// Runs a block that ends again and again, each time in a new process. The processes of a round share a namespace, so that
// a block with fixed keys is both repeated and started afresh.

import { expect } from 'vitest';
import { type Keys, RpcError, type Session } from '../../../src/client/index.js';
import type { History } from './history.js';
import { textOfProgram, type Variables } from './program.js';
import { RECOVERY_MS, type Scenario, type Scene, type Supervision } from './scene.js';
import type { SimProcess } from './sim-process.js';

export interface Round {
  readonly processes: readonly SimProcess[];
  /** Those that have run to the block's last line. */
  readonly finished: readonly SimProcess[];
  /** The lines of all its processes. */
  readonly lines: SimProcess['lines'];
  readonly history: History;
  readonly keys: Keys;
  /** The session that a process was given. */
  readonly sessions: ReadonlyMap<SimProcess, Session>;
}

export interface Rounds extends Pick<Supervision, 'machines' | 'throws'> {
  /** The number of processes in a round. Default: 1. */
  readonly size?: number;
  /** Prepares the namespace, and returns further variables. */
  given?(keys: Keys, process: SimProcess, scene: Scene): Promise<Variables>;
  /** Continues the block after its last line. */
  next?(process: SimProcess, scene: Scene): unknown;
  /** Called for each round, when all leases have expired. */
  check(round: Round, scene: Scene): unknown;
}

/** Whether the library has told the process that its last request had no effect. */
export const isRefused = ({ error }: SimProcess): boolean => error instanceof RpcError && error.retryable;

const needsSession = (program: string): boolean =>
  /\bsession\b/.test(textOfProgram(program)) && !/\bsession = /.test(textOfProgram(program));

/** The round has written these keys once and together if a process has finished, and not at all if each was refused. */
export const writesOnce =
  (values: Readonly<Record<string, string>>) =>
  ({ history: { changes }, processes, finished }: Round): void => {
    if (finished.length === 0 && changes.length === 0) return;
    expect(changes.map(({ key, value }) => [key, value]).sort()).toEqual(Object.entries(values).sort());
    expect(new Set(changes.map(({ revision }) => revision)).size).toBe(1);
    expect(processes.every(isRefused), 'a retryable write took effect').toBe(false);
  };

export function inRounds(program: string, rounds: Rounds): Scenario {
  return { program, run: (scene) => run(scene, rounds, needsSession(program)) };
}

async function run(scene: Scene, rounds: Rounds, opensSession: boolean): Promise<void> {
  const sessions = new Map<SimProcess, Session>();
  const prefixOf = (process: SimProcess): string =>
    `round-${Math.floor(scene.processes.indexOf(process) / (rounds.size ?? 1))}/`;
  scene.supervise({
    ...rounds,
    given: async (process) => {
      const client = process.client();
      const keys = client.namespace(prefixOf(process));
      if (opensSession) sessions.set(process, await client.lease.session());
      const id = String(process.pid);
      return {
        ...{ id, name: id, text: id, address: id, session: sessions.get(process) },
        client: Object.assign(keys, { lease: client.lease }),
        ...(await rounds.given?.(keys, process, scene)),
      };
    },
    next: (process) => rounds.next?.(process, scene),
  });
  await finishesAgain(scene);
  for (const prefix of new Set(scene.processes.map(prefixOf))) {
    const processes = scene.processes.filter((process) => prefixOf(process) === prefix);
    const finished = processes.filter(({ hasFinished }) => hasFinished);
    const lines = processes.flatMap((process) => process.lines);
    const [history, keys] = [scene.history.under(prefix), scene.client.namespace(prefix)];
    await rounds.check({ processes, finished, lines, history, keys, sessions }, scene);
  }
}

/** Runs the faults, checks that the program runs to its end after them, and kills it. */
export async function finishesAgain(scene: Scene): Promise<void> {
  const works = (): boolean => scene.processes.some((one) => one.hasFinished && one.startedMs > scene.faultsEndedMs);
  // A process from before may first have to finish its own wait.
  await scene.recovery(2 * RECOVERY_MS, works);
  expect(works(), 'the program works again').toBe(true);
  await scene.killAll();
}
