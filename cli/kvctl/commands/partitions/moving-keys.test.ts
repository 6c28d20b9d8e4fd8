import { afterEach, describe, expect, it, vi } from 'vitest';
import { RoutingService } from '../../../../proto/gen/hexkeep.js';
import type { Context } from '../../context.js';
import { createPrinter } from '../../output/create-printer.js';
import { untilMoved } from './moving-keys.js';
import { list, ring } from './partition.js';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it.each([
  [
    'of how many where a partition is emptied',
    { partition: 2, share: 1 },
    '100 of about 300 keys have moved\n200 of about 300 keys have moved\n',
  ],
  [
    'of how many where one is split, until they turn out to be more',
    { partition: 2, share: 1 / 2 },
    '100 of about 150 keys have moved\n200 keys have moved\n',
  ],
  ['without a total after a rule change', undefined, '100 keys have moved\n200 keys have moved\n'],
])('reports how many keys have moved, %s', async (_, giver, expected) => {
  vi.useFakeTimers();
  let written = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => {
    written += chunk;
    return true;
  });
  let asked = 0;
  const ask = async (method: unknown) => {
    if (method !== RoutingService.list) return { partitions: [{ number: 2, keys: 200 }] };
    asked++;
    return { pending: asked <= 20, keysMoved: 10 * asked };
  };
  const moved = untilMoved({ ask, options: () => ({ wait: true }) } as unknown as Context, giver);
  await vi.advanceTimersByTimeAsync(5_000);
  await moved;
  expect(written).toBe(expected);
});

it('Ctrl-C reports that the move continues, and ends the command with SIGINT', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const killed = vi.spyOn(process, 'kill').mockReturnValue(true);
  const exited = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  const before = process.listeners('SIGINT');
  const ask = async () => {
    for (const listener of process.listeners('SIGINT')) if (!before.includes(listener)) listener('SIGINT');
    return { pending: false };
  };
  await untilMoved({ ask, options: () => ({ wait: true }) } as unknown as Context);
  expect(written.mock.calls.join('')).toBe(
    'Interrupted; the key move continues; "kvctl partition list" shows its progress\n',
  );
  expect(killed).toHaveBeenCalledWith(process.pid, 'SIGINT');
  expect(exited).toHaveBeenCalledWith(130);
  expect(process.listeners('SIGINT')).toEqual(before);
});

describe.each([
  ['list', list],
  ['ring', ring],
])('"partition %s"', (_, run) => {
  it.each([
    [undefined, ''],
    [
      { from: 1, to: 3, all: false },
      'Partition 1 is being split, and half of it is moving to partition 3; keys moved so far: 7\n',
    ],
    [{ from: 2, to: 1, all: true }, 'Partition 2 is being merged into partition 1; keys moved so far: 7\n'],
    [{ from: 0, to: 0, all: false }, 'Keys are moving between partitions: 7 so far\n'],
  ])('reports the key move %j', async (move, expected) => {
    const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    const ask = async () => ({ members: [], partitions: [], keyMove: move && { ...move, keysMoved: 7 } });
    const printer = async () => ({ partitionList: vi.fn(), report: vi.fn() });
    await run({ ask, printer, global: { writeOut: 'json' } } as unknown as Context, []);
    expect(written.mock.calls.map(([text]) => text).join('')).toBe(expected);
  });
});

it('"partition list -w json" includes the key move', async () => {
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const written = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const ask = async () => ({ partitions: [], keyMove: { from: 2, to: 1, all: true, keysMoved: 7 } });
  const printer = async () => createPrinter('json', { hex: false, version: '3.4' });
  await list({ ask, printer, global: { writeOut: 'json' } } as unknown as Context, []);
  expect(JSON.parse(String(written.mock.calls[0]?.[0])).key_move).toEqual({ from: 2, to: 1, all: true, keys_moved: 7 });
});
