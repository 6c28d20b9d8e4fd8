import { beforeEach, expect, it, vi } from 'vitest';
import { FakeNode } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { UserAction } from '../mvcc/tables/user-table.js';
import { retryPauses } from '../runtime/retry.js';
import type { Auth } from './auth.js';
import { ensureAuthentication } from './initial-root.js';

let node: FakeNode;
let auth: Auth;

const ensure = (password: string, isStopping = (): boolean => false): Promise<void> =>
  ensureAuthentication(password, auth, node.services.runtime, isStopping);

beforeEach(async () => {
  node = await FakeNode.create();
  auth = node.services.auth;
});

it('creates root and enables authentication, even if several members do so at once', async () => {
  // The fake node has no log that would order concurrent changes.
  const change = auth.change.bind(auth);
  let previous: Promise<unknown> = Promise.resolve();
  vi.spyOn(auth, 'change').mockImplementation((...args) => {
    const result = previous.then(() => change(...args));
    previous = result.catch(() => {});
    return result;
  });
  await Promise.all([ensure('secret'), ensure('secret'), ensure('secret')]);
  expect((await auth.read()).users.get('root')?.roles).toEqual(['root']);
  await expect(auth.authenticate('root', 'secret')).resolves.not.toBe('');
});

it('changes nothing once authentication is enabled', async () => {
  await ensure('first');
  const { revision } = await auth.read();
  await ensure('second');
  expect((await auth.read()).revision).toBe(revision);
});

it('resumes an interrupted setup, and keeps the password of an existing root', async () => {
  const password = await auth.hashOf({ password: 'first', hashedPassword: '' });
  await auth.change(UserAction.addUser, { user: 'root', password });
  await ensure('second');
  await expect(auth.authenticate('root', 'first')).resolves.not.toBe('');
});

it('retries after a failed change', async () => {
  vi.spyOn(auth, 'change').mockRejectedValueOnce(errors.noLeader());
  const done = ensure('secret');
  await node.scheduler.advance(2 * retryPauses.unreachableMs);
  await done;
  expect(auth.enabled).toBe(true);
});

it('gives up when the member stops', async () => {
  const change = vi.spyOn(auth, 'change').mockRejectedValue(errors.noLeader());
  const done = ensure('secret', () => change.mock.calls.length > 0);
  await node.scheduler.advance(2 * retryPauses.unreachableMs);
  await done;
  expect([auth.enabled, change.mock.calls.length]).toEqual([false, 1]);
});
