// Every member gives the same answer, whether it leads, lags or has no replica (docs/design/partitions.md).

import { beforeAll, expect, it } from 'vitest';
import type { HttpRequest } from '../../../src/rpc/handlers.js';
import { ROWS } from '../../../src/server/method-table.js';
import { ALL, CASES, KEYS } from './same-answers-cases.js';
import { type Name, Scene, Turn, WAIT_MS } from './same-answers-scene.js';

export const NAMES: readonly Name[] = Object.keys(ROWS) as Name[];

async function answersAt<N extends Name>(scene: Scene, name: N, member: string): Promise<unknown[]> {
  const turn = new Turn(scene, name, member);
  scene.lagging = member;
  try {
    await CASES[name](turn);
    expect(turn.answers).not.toEqual([]);
    return turn.answers;
  } catch (cause) {
    throw new Error(`${name} at ${member}, after ${turn.answers.length} answers: ${cause}`, { cause });
  } finally {
    scene.lagging = '';
    for (const lease of (await turn.here('Lease.leaseLeases', {})).leases) await turn.here('Lease.leaseRevoke', lease);
    for (const limit of (await turn.here('Limits.list', {})).limits) await turn.here('Limits.delete', limit);
    if ((await turn.here('KV.range', ALL)).count > 0) await turn.here('KV.deleteRange', ALL);
  }
}

async function probesAt({ listeners }: Scene, member: string): Promise<unknown[]> {
  const routes = [...(listeners.get(member)?.http ?? [])].filter(([path]) =>
    /^\/(health|livez|readyz|version)/.test(path),
  );
  expect(routes).not.toEqual([]);
  const request = { method: 'GET', query: new URLSearchParams('verbose'), headers: {}, peer: 'client:1' };
  return Promise.all(routes.map(([path, route]) => route({ ...request, path } as HttpRequest)));
}

/** Declares a test for each method, in an order that the seed decides. They share one cluster. */
export function compareAnswers(seed: number, partitions: number, methods: readonly Name[]): void {
  const scene = new Scene(seed, partitions === 1 ? { partitions: 0, grows: true } : { partitions });
  const { world, names, failures } = scene.cluster;
  const compare = async (ask: (member: string) => Promise<unknown[]>): Promise<void> => {
    const all: unknown[] = [];
    for (const member of names) all.push(await world.wait(ask(member), WAIT_MS));
    expect(all).toEqual(names.map(() => all[0]));
    expect(failures).toEqual([]);
  };
  beforeAll(async () => {
    await scene.start();
    const groupsAt = (member: string) => KEYS.map((key) => scene.services(member).router.forKey(key));
    expect(names.flatMap(groupsAt).some(({ isHere }) => !isHere)).toBe(true);
    expect(new Set(groupsAt('n1')).size > 1).toBe(partitions > 1);
  });
  const order = methods.map((name) => ({ name, at: scene.dice.float() })).sort((a, b) => a.at - b.at);
  it.each(order)('answer $name alike', ({ name }) => compare((member) => answersAt(scene, name, member)));
  it('answer the HTTP probes alike', () => compare((member) => probesAt(scene, member)));
}
