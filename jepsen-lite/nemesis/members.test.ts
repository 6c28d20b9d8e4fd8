import { expect, it } from 'vitest';
import type { Client } from '../../src/client/index.js';
import { SimRandom } from '../runtime/random.js';
import { MemberChanges } from './members.js';

it('queued membership changes do not start after the cluster has shut down', async () => {
  const asked: string[] = [];
  const strays: unknown[] = [];
  const hear = (error: unknown): void => void strays.push(error);
  process.on('unhandledRejection', hear);
  let isGone = false;
  const changes = new MemberChanges(
    {
      names: ['n1', 'n2', 'n3', 'n4'],
      sleep: () => new Promise((resolve) => setTimeout(resolve, 1)),
      client: () => ({ cluster: { members: () => Promise.reject(new Error('nobody answers')) } }) as unknown as Client,
      peerUrl: (name) => {
        asked.push(name);
        if (isGone) throw new Error('there is no network any more');
        return `http://${name}`;
      },
      addNode: () => {},
      start: () => {},
      forget: () => {},
    },
    0,
  );
  const random = new SimRandom(1);
  expect([changes.replace(random), changes.replace(random)]).not.toContain(undefined);
  await new Promise((resolve) => setTimeout(resolve, 20));
  const before = [...asked];
  isGone = true;
  changes.close();
  while (!changes.idle) await new Promise((resolve) => setTimeout(resolve, 1));
  // Unhandled rejections are reported in a later event-loop tick.
  await new Promise((resolve) => setTimeout(resolve, 5));
  process.off('unhandledRejection', hear);
  expect(strays).toEqual([]);
  expect(asked.length).toBeLessThanOrEqual(before.length + 1);
});
