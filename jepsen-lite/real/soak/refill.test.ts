import { expect, it } from 'vitest';
import { PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import type { Client } from '../../../src/client/index.js';
import { refill } from './refill.js';

it.each([
  { before: [0, 64, 0, 0], after: [16, 16, 16, 16] },
  { before: [8, 0, 48, 8], after: [8, 24, 24, 8] },
  { before: [4, 4, 48, 8], after: [4, 4, 48, 8] },
])('turns the slots $before into $after, and waits for each move', async ({ before, after }) => {
  const slots = [0, ...before];
  let moves = 0;
  const call = async (method: unknown, { from = 0, to = 0 }): Promise<object> => {
    if (method === RoutingService.list) {
      const pending = moves > 0;
      if (pending) moves--;
      return { pending };
    }
    if (method === PartitionsService.ring) return { partitions: slots.map((slots, number) => ({ number, slots })) };
    const half = (slots[from] as number) / 2;
    [slots[from], slots[to]] = [half, half];
    moves++;
    return {};
  };
  await refill({ call } as unknown as Client, 4, []);
  expect({ slots: slots.slice(1), moves }).toEqual({ slots: after, moves: 0 });
});
