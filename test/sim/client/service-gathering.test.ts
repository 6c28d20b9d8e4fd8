// A busy worker that serves calls lets its cells gather their sends.

import { expect, it } from 'vitest';
import { simEnvironment, withLateTimers } from '../../../jepsen-lite/sim/environment.js';
import { type Client, typed } from '../../../src/client/index.js';
import { inScene, type Scene } from './recipe-scene.js';

const CELLS = ['a', 'b', 'c', 'd'];
const STEP_MS = 25;

interface Load {
  /** How late the worker's timers are. */
  readonly lateMs: number;
  readonly hasCalls: boolean;
}

/** Sends to each cell ten times a second for four seconds. `waits` has the time from each send to its run. */
async function underLoad({ client, cluster, sleep }: Scene, { lateMs, hasCalls }: Load) {
  const waits: number[] = [];
  const serviceOf = (of: Client) =>
    of.ownership.group('cells').service({
      state: { log: typed<number[]>() },
      methods: {
        note({ log }, sentMs: number) {
          waits.push(cluster.world.nowMs - sentMs);
          log.put('all', [...(log.get('all') ?? []), sentMs]);
        },
        read: ({ log }) => log.get('all') ?? [],
      },
    });
  const environment = withLateTimers(simEnvironment(cluster.machine('worker').runtime()), lateMs);
  const worker = await serviceOf(cluster.client('worker', { environment })).serve();
  const service = serviceOf(client);
  const sent = new Map(CELLS.map((cell) => [cell, [] as number[]]));
  const send = async (cell: string): Promise<void> => {
    const { nowMs } = cluster.world;
    sent.get(cell)?.push(nowMs);
    await service.send(cell).note(nowMs);
  };
  for (let step = 0; step < 4_000 / STEP_MS; step++) {
    const isCalling = hasCalls && step % 8 === 0;
    await Promise.all([
      send(CELLS[step % CELLS.length] as string),
      isCalling && service.at('other').read(),
      sleep(STEP_MS),
    ]);
  }
  return { worker, service, waits, sent, send };
}

it.each([
  { lateMs: 0, hasCalls: true },
  { lateMs: 10, hasCalls: false },
])('runs sends at once with %j', (load) =>
  inScene(async (scene) => {
    const { waits } = await underLoad(scene, load);
    expect(Math.max(...waits.slice(-100))).toBeLessThan(60);
  }),
);

it('delays sends by at most two seconds, and a call sees all earlier ones at once', () =>
  inScene(async (scene) => {
    const { service, waits, sent, send } = await underLoad(scene, { lateMs: 10, hasCalls: true });
    expect(Math.max(...waits)).toBeGreaterThan(60);
    expect(Math.max(...waits)).toBeLessThan(2_100);
    await send('a');
    expect(await service.at('a').read(undefined, { timeoutMs: 100 })).toEqual(sent.get('a'));
    await scene.sleep(2_100);
    for (const cell of CELLS) expect(await service.collections(cell).log.get('all')).toEqual(sent.get(cell));
  }));
