import { afterEach, expect, it, vi } from 'vitest';
import type { Connection } from '../../../../src/client/connection/connection.js';
import { Context } from '../../context.js';
import { main } from '../../main.js';

afterEach(() => vi.restoreAllMocks());

it.each([
  [[], {}, 30 * 60_000],
  [['--command-timeout=5s'], {}, 5_000],
  [[], { ETCDCTL_COMMAND_TIMEOUT: '5s' }, 5_000],
])('with the flags %j and the variables %j, it waits for %i ms', async (flags, env, expectedMs) => {
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const timeouts: number[] = [];
  vi.spyOn(Context.prototype, 'connection').mockImplementation(async function (this: Context) {
    const unary = async (...[, , , options]: Parameters<Connection['unary']>): Promise<void> => {
      timeouts.push(options?.timeoutMs ?? this.global.commandTimeout);
    };
    return { unary } as Connection;
  });
  expect([await main(['defrag', ...flags], env), timeouts]).toEqual([0, [expectedMs]]);
});
