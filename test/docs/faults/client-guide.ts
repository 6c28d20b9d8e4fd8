// The checks of the client guide, and of the lower-level calls in the reference.

import { expect } from 'vitest';
import { type Event, type KeyValue, op, type Session, textOf, when } from '../../../src/client/index.js';
import { inRounds, isRefused, type Round, writesOnce } from './rounds.js';
import type { Scenario, Scene } from './scene.js';
import type { SimProcess } from './sim-process.js';

const GUIDE = 'docs/guide/client.md';
const DETAILS = 'docs/reference/library-details.md';
const SEATS = 3;
const PERMITS = 4;

/** A process that began to follow `values` has shown each one since then, and all of them if it is still running. */
function expectFollowed(shown: readonly string[], values: readonly unknown[], { isAlive, pid }: SimProcess): void {
  const first = values.indexOf(shown[0]);
  if (shown.length > 0)
    expect(shown, `what process ${pid} has shown`).toEqual(
      values.slice(first, isAlive ? undefined : first + shown.length),
    );
}

const changeLimit = (scene: Scene): void => scene.drive(1_000, (n) => scene.client.kv.put('config/limit', `#${n}`));
const limits = (scene: Scene): unknown[] => scene.history.of('config/limit').map(({ value }) => value);

/** A session's key exists while its process counts on it, and not after the process has ended. */
function sessionScenario(program: string): Scenario {
  const isGuarded = program.endsWith('guards');
  return inRounds(program, {
    async given(_, process) {
      return { stop: () => process.kill() };
    },
    async next(process, scene) {
      const session: Session = process.variables['session'];
      const key = `sessions/${process.pid}`;
      await process.client().kv.put(key, '', { lease: session.lease });
      for (let i = 0; i < 30 && session.alive; i++) {
        const deletion = scene.history.of(key).find(({ value }) => value === undefined);
        // Unlike a real member, a simulated one closes the connection of a paused process, which starts the grace period.
        const isPausedInGrace = program.endsWith('takeover') && process.machine.interruptedMs > process.startedMs;
        if (deletion !== undefined && !isGuarded && !isPausedInGrace)
          scene.report(`${key} is gone, but its session is alive`);
        await process.sleep(500);
      }
    },
    check({ history, processes }, scene) {
      expect([...history.at().keys(), ...scene.history.under(`sessions/${processes[0]?.pid}`).at().keys()]).toEqual([]);
    },
  });
}

function checkTickets({ processes, history }: Round): void {
  const tickets = history.under('tickets/');
  for (const { revision, value } of history.of('seats')) expect(Number(value) + tickets.at(revision).size).toBe(SEATS);
  for (const process of processes) {
    const isSoldOut = (process.error as Error | undefined)?.message === 'sold out';
    const possible = process.hasFinished ? [1] : isSoldOut || isRefused(process) ? [0] : [0, 1];
    expect(possible, `the tickets of ${process.pid}`).toContain(tickets.of(String(process.pid)).length);
    if (isSoldOut) expect(tickets.at().size).toBe(SEATS);
  }
}

export const CLIENT_GUIDE: readonly Scenario[] = [
  inRounds(`${GUIDE}#keys-and-values`, {
    check({ history, finished, processes }) {
      const [put, deletion] = history.of('seen/driver-7');
      if (put !== undefined && deletion !== undefined)
        expect(deletion.seenMs - (processes[0]?.startedMs ?? 0), 'the life of the key').toBeGreaterThan(60_000);
      if (finished.length === 0) return;
      expect(put?.lease, 'the lease of the key').toBeGreaterThan(0n);
      expect(history.of('config/limit').map(({ value }) => value)).toEqual(['20', undefined]);
    },
  }),
  inRounds(`${GUIDE}#keys-and-values:2`, {
    given: async () => ({ drivers: ['1', '2', '3'].map((id) => ({ id, cell: 'north' })) }),
    check({ history, finished }) {
      expect(history.changes.filter(({ version }) => version !== 1)).toEqual([]);
      if (finished.length > 0) expect(history.at().size).toBe(3);
    },
  }),
  inRounds(`${GUIDE}#keys-and-values:3`, { check: writesOnce({ 'my-app/config': 'x' }) }),
  inRounds(`${DETAILS}#conditional-transactions`, {
    size: 3,
    async given({ kv }) {
      await kv.txn().if(when.missing('flight')).do(op.put('flight', ''), op.put('seat/7', 'free')).commit();
      return { seen: (await kv.get('flight'))?.modRevision };
    },
    check({ history, processes, finished }) {
      const taken = history.of('seat/7').filter(({ value }) => value === 'taken').length;
      const winners = finished.filter(({ variables }) => variables['succeeded']).length;
      expect(finished.length > 0 ? [1] : [0, 1]).toContain(taken);
      expect(finished.length === processes.length ? [1] : [0, taken]).toContain(winners);
    },
  }),
  inRounds(`${GUIDE}#transactions`, {
    size: SEATS + 2,
    throws: 'sold out',
    given: ({ kv }) =>
      kv
        .txn()
        .if(when.missing('seats'))
        .do(op.put('seats', String(SEATS)))
        .commit(),
    check: checkTickets,
  }),
  inRounds(`${GUIDE}#typed-values`, {
    size: 3,
    check({ history, finished, processes }) {
      const writes = history.of('trips/7');
      expect(writes.map(({ value }) => value)).toEqual(writes.map((_, i) => `{"stops":${i + 1}}`));
      expect(writes.length).toBeLessThanOrEqual(processes.length);
      for (const { variables, lines } of finished) {
        const own = writes.findIndex(({ revision }) => revision === variables['revision']) + 1;
        expect([own > 0, lines[0]?.[0] >= own], 'the cache has the own write').toEqual([true, true]);
      }
    },
  }),
  {
    program: `${DETAILS}#watches`,
    async run(scene) {
      await scene.client.kv.put('config/limit', '20');
      scene.supervise({ given: (process) => ({ client: process.client() }) });
      changeLimit(scene);
      await scene.recovery();
      for (const process of scene.processes) {
        const [[kvs = []] = [], ...batches] = process.lines;
        const shown: KeyValue[] = [...kvs, ...batches.flatMap(([, events]) => events.map(({ kv }: Event) => kv))];
        expectFollowed(
          shown.map(({ value }) => textOf(value)),
          limits(scene),
          process,
        );
      }
      expect(scene.alive.map(({ lines }) => lines.length > 0)).toEqual([true, true]);
    },
  },
  inRounds(`${GUIDE}#watches`, {
    check(round) {
      writesOnce({ 'config/limit': '30' })(round);
      for (const { variables } of round.finished)
        expect(textOf(variables['config'].get('config/limit').value)).toBe('30');
    },
  }),
  {
    program: `${GUIDE}#is-it-current`,
    async run(scene) {
      scene.supervise({ given: (process) => ({ client: process.client() }) });
      changeLimit(scene);
      await scene.recovery();
      const known = scene.alive.map(({ variables: { config }, lines }) => [
        lines.at(-1)?.[0] ?? config.sync.state,
        textOf(config.get('config/limit').value),
      ]);
      expect(known).toEqual(Array(2).fill(['current', limits(scene).at(-1)]));
    },
  },
  sessionScenario(`${GUIDE}#leases-and-sessions`),
  sessionScenario(`${DETAILS}#fast-takeover`),
  sessionScenario(`${DETAILS}#sessions-that-rely-on-guards`),
  inRounds(`${GUIDE}#locks-and-elections`, {
    size: 6,
    machines: 3,
    check({ history, processes, finished, sessions }) {
      const writes = history.of('reports/daily');
      for (const { value, revision } of writes) {
        const writer = processes.find(({ pid }) => String(pid) === value) as SimProcess;
        expect(history.holder('locks/daily', revision)?.lease).toBe(sessions.get(writer)?.lease);
      }
      for (const { pid } of finished) expect(writes.filter(({ value }) => value === String(pid))).toHaveLength(1);
    },
  }),
  {
    program: `${GUIDE}#locks-and-elections:2`,
    async run(scene) {
      scene.supervise({
        async given(process) {
          const client = process.client();
          const session = await client.lease.session();
          return { client, session, address: String(process.pid), standDown: () => process.kill() };
        },
      });
      await scene.recovery();
      const { history } = scene;
      const leaders = history.changes.map(({ revision }) => history.holder('leaders/billing', revision)?.value);
      for (const { lines } of scene.processes) expect(leaders).toEqual(expect.arrayContaining(lines.flat()));
      const leading = scene.alive.filter(({ lines }) => lines.length > 0);
      expect(leading.map(({ pid, lines }) => [String(pid), lines.at(-1)?.[0]])).toEqual([
        [leaders.at(-1), leaders.at(-1)],
      ]);
    },
  },
  inRounds(`${GUIDE}#locks-and-elections:3`, {
    size: Number.POSITIVE_INFINITY,
    machines: PERMITS + 2,
    async next(process, scene) {
      const holders = scene.alive.filter(({ variables }) => variables['charger']?.held === true);
      if (holders.length > PERMITS) scene.report(`${holders.length} processes hold a permit`);
      await process.sleep(8_000);
    },
    check: ({ history }) => expect([...history.at().values()].filter(({ lease }) => lease !== 0n)).toEqual([]),
  }),
  inRounds(`${GUIDE}#errors-and-retries`, {
    check({ history, finished, lines }) {
      expect(history.changes).toEqual([]);
      expect(lines).toEqual(finished.map(() => ['no seat is left']));
    },
  }),
  inRounds(`${GUIDE}#errors-and-retries:2`, {
    size: Number.POSITIVE_INFINITY,
    check({ history }, scene) {
      expect(history.of('orders/12').length).toBeGreaterThan(0);
      expect(history.of('orders/12').length).toBeLessThanOrEqual(Math.ceil(scene.nowMs / 60_000));
    },
  }),
];
