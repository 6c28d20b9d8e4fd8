import { expect, it } from 'vitest';
import { createApi } from '../../src/server/api.js';
import { createMethods } from '../../src/server/methods.js';
import { FakeNode } from '../support/fakes/node.js';
import { ROWS } from './rows.js';
import { runRow } from './run.js';

it('the table has a row for every RPC', async () => {
  const methods = createMethods(createApi((await FakeNode.create()).services));
  expect(new Set(ROWS.map(({ path }) => path))).toEqual(new Set(methods.map(({ path }) => path)));
});

it.runIf(process.platform === 'linux').each(['Auth/Authenticate', 'KV/Txn, reading', 'Watch/Watch'])(
  'a member with 1 GiB serves another user during 1,000 times %s',
  { timeout: 120_000 },
  async (name) => {
    const [row] = ROWS.filter((each) => each.name === name);
    if (row === undefined) throw new Error(`no row ${name}`);
    await runRow(row, 2_000);
  },
);
