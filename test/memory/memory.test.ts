import { expect, it } from 'vitest';
import { createApi } from '../../src/server/api.js';
import { createMethods } from '../../src/server/methods.js';
import { FakeNode } from '../support/fakes/node.js';
import { ROWS } from './rows.js';

it('the table has a row for every RPC', async () => {
  const methods = createMethods(createApi((await FakeNode.create()).services));
  expect(new Set(ROWS.map(({ path }) => path))).toEqual(new Set(methods.map(({ path }) => path)));
});
