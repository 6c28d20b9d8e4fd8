import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, it } from 'vitest';
import { simScrypt } from '../../jepsen-lite/runtime/sim-node.js';
import { UserTable as UserTableRecord } from '../../proto/gen/users.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import type { NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { UserAction, type UserTable } from '../mvcc/tables/user-table.js';
import type { GroupState } from '../storage/storage-types.js';
import type { Auth } from './auth.js';
import { Passwords } from './passwords.js';
import { KnownTokens } from './tokens.js';

let node: FakeNode;
let auth: Auth;

async function start(over: Partial<NodeConfig> = {}): Promise<void> {
  node = await FakeNode.create(over);
  auth = node.services.auth;
  for (const name of ['root', 'bob']) {
    await auth.change(UserAction.addUser, {
      user: name,
      password: await auth.hashOf({ password: name, hashedPassword: '' }),
    });
  }
  await auth.change(UserAction.grantRole, { user: 'root', role: 'root' });
  await auth.enable();
}

const identify = (token: string, commonName?: string): string => {
  const metadata = new Map(token === '' ? [] : [['token', token]]);
  try {
    return auth.identify({ metadata, commonName }).user.name;
  } catch (error) {
    return (error as Error).message.replace('etcdserver: ', '');
  }
};
/** Advances the clock. Authorization leases keep being renewed meanwhile. */
const advanceSeconds = (seconds: number) => node.scheduler.advance(seconds * 1_000);

beforeEach(() => start());

describe('a simple token', () => {
  it('expires one TTL after its last use', async () => {
    const token = await auth.authenticate('bob', 'bob');
    await advanceSeconds(1);
    const unused = await auth.authenticate('bob', 'bob');
    for (let i = 0; i < 3; i++) {
      await advanceSeconds(250);
      expect(identify(token)).toBe('bob');
    }
    expect(identify(unused)).toBe('invalid auth token');
    await advanceSeconds(301);
    expect(identify(token)).toBe('invalid auth token');
  });

  it('stays valid while in use, even if other tokens overflow the cache', () => {
    let nowMs = 0;
    const open = (token: string) => ({ name: token, expiresMs: Number(token) + 10, slides: true });
    const tokens = new KnownTokens({ issue: () => '', open }, 10, () => nowMs);
    for (; nowMs < 20; nowMs += 5) tokens.open('0');
    for (let i = 1; i <= limits.tokensCachedMax; i++) {
      tokens.open(`${nowMs}.${i}1`);
      if (i % 1_000 === 0) expect(tokens.open('0').name).toBe('0');
    }
    expect(tokens.evictions).toBe(1);
    // The eviction of an expired token costs nothing.
    nowMs = 100;
    tokens.open('100');
    expect(tokens.evictions).toBe(1);
  });

  it('is invalid if it is altered, or if its user is recreated or gets a new password', async () => {
    const token = await auth.authenticate('bob', 'bob');
    const [name = '', ...rest] = token.split('.');
    expect(name).toBe(Buffer.from('bob').toString('base64url'));
    expect(identify([Buffer.from('root').toString('base64url'), ...rest].join('.'))).toBe('invalid auth token');
    expect(identify(`${token.slice(0, -1)}${token.endsWith('A') ? 'B' : 'A'}`)).toBe('invalid auth token');
    for (const odd of ['', '.', 'a.b.c.d', 'x'.repeat(10_000)])
      expect(identify(odd)).toMatch(/invalid auth token|name is empty/);
    await auth.change(UserAction.changePassword, {
      user: 'bob',
      password: await auth.hashOf({ password: 'x', hashedPassword: '' }),
    });
    expect(identify(token)).toBe('invalid auth token');
    const later = await auth.authenticate('bob', 'x');
    await auth.change(UserAction.deleteUser, { user: 'bob' });
    await auth.change(UserAction.addUser, {
      user: 'bob',
      password: await auth.hashOf({ password: 'x', hashedPassword: '' }),
    });
    expect(identify(later)).toBe('invalid auth token');
  });

  it('is invalid after authentication is disabled and enabled again', async () => {
    const token = await auth.authenticate('root', 'root');
    await auth.change(UserAction.disable, {});
    await expect(auth.authenticate('root', 'root')).rejects.toThrow('authentication is not enabled');
    await auth.enable();
    expect(identify(token)).toBe('invalid auth token');
  });

  it('is also invalid on a member that learns of the disabling and enabling from one snapshot', async () => {
    const token = await auth.authenticate('root', 'root');
    expect(identify(token)).toBe('root');
    const table = node.store.users as UserTable;
    const { enabled, users, roles } = table;
    const revision = table.revision + 2;
    const record = UserTableRecord.encode({
      revision,
      enabled,
      secret: Buffer.from('another'),
      users: [...users.values()],
      roles: [...roles.values()],
    });
    table.load({ getSync: () => record } as unknown as GroupState);
    expect(identify(token)).toBe('invalid auth token');
  });
});

describe('a JSON Web Token', () => {
  const mac = (text: string): Buffer => createHmac('sha256', 'secret').update(text).digest();
  const jwt = { algorithm: 'HS256', sign: mac, verify: (text: string, given: Uint8Array) => mac(text).equals(given) };
  const json = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const signed = (head: object, claims: object): string => {
    const text = `${json(head)}.${json(claims)}`;
    return `${text}.${mac(text).toString('base64url')}`;
  };
  const head = { alg: 'HS256', typ: 'JWT' };

  beforeEach(() => start({ authToken: { ttlSeconds: 60, jwt } }));

  it('is valid until it expires or the user table changes', async () => {
    const token = await auth.authenticate('bob', 'bob');
    expect(identify(token)).toBe('bob');
    await advanceSeconds(50);
    expect(identify(token)).toBe('bob');
    await advanceSeconds(11);
    expect(identify(token)).toBe('invalid auth token');
    const next = await auth.authenticate('bob', 'bob');
    await auth.change(UserAction.addRole, { role: 'r' });
    expect(identify(next)).toBe('revision of auth store is old');
  });

  it('is not issued if the password changes while it is being verified', async () => {
    const password = await auth.hashOf({ password: 'x', hashedPassword: '' });
    const login = expect(auth.authenticate('bob', 'bob')).rejects.toThrow('authentication failed');
    await auth.change(UserAction.changePassword, { user: 'bob', password });
    await login;
  });

  it('may come from another issuer, but must be signed, have all claims and use the configured algorithm', () => {
    const claims = { username: 'bob', revision: 99, exp: 9_999 };
    expect(identify(signed(head, claims))).toBe('bob');
    const unsigned = `${json({ alg: 'none' })}.${json(claims)}.`;
    const wrong = [
      unsigned,
      signed({ alg: 'none' }, claims),
      signed({ alg: 'HS512' }, claims),
      signed(head, { ...claims, exp: undefined }),
      signed(head, { ...claims, exp: 0 }),
      signed(head, { ...claims, nbf: 9_999 }),
      signed(head, { ...claims, username: 7 }),
      signed(head, { ...claims, username: 'nobody' }),
      `${signed(head, claims)}x`,
      `${json(head)}.bm8.${mac(`${json(head)}.bm8`).toString('base64url')}`,
    ];
    expect(wrong.map((token) => identify(token))).toEqual(wrong.map(() => 'invalid auth token'));
  });
});

it('a client certificate identifies a user only if client certificate authentication is enabled', async () => {
  expect(identify('', 'bob')).toBe('user name is empty');
  await start({ clientTls: { certFile: 'c', keyFile: 'k', clientCertAuth: true } });
  expect([identify('', 'bob'), identify('', 'nobody'), identify('x', 'bob')]).toEqual([
    'bob',
    'permission denied',
    'invalid auth token',
  ]);
});

describe('passwords', () => {
  it('a wrong name and a wrong password give the same error', async () => {
    await auth.change(UserAction.addUser, { user: 'cert' });
    for (const [name, password] of [
      ['bob', 'x'],
      ['nobody', 'x'],
      ['cert', ''],
      ['', ''],
    ] as const) {
      await expect(auth.authenticate(name, password)).rejects.toThrow(
        'authentication failed, invalid user ID or password',
      );
    }
  });

  it('are hashed with limited concurrency, also for unknown users', async () => {
    let [running, runningMax, computed] = [0, 0, 0];
    const passwords = new Passwords({
      random: node.host.runtime.random,
      scrypt: async (...given) => {
        runningMax = Math.max(runningMax, ++running);
        computed++;
        await new Promise((resolve) => setImmediate(resolve));
        running--;
        return simScrypt(...given);
      },
    });
    const hashed = await passwords.hash('p');
    const results = await Promise.all(
      ['p', 'q', 'p', 'p', 'q'].map((word, i) => passwords.isRight(i === 3 ? undefined : hashed, word)),
    );
    expect(results).toEqual([true, false, true, false, false]);
    expect([runningMax, computed]).toEqual([limits.passwordHashesMax, 6]);
    // A hash is not computed if its caller has stopped waiting.
    const given = await Promise.allSettled(
      Array.from({ length: 5 }, () => passwords.isRight(hashed, 'p', () => false)),
    );
    expect(given.every(({ status }) => status === 'rejected')).toBe(true);
    expect([computed, await passwords.isRight(hashed, 'p')]).toEqual([6, true]);
    expect(passwords.isHash(hashed)).toBe(true);
    for (const odd of ['p', hashed.slice(1), hashed.replace(':14:', ':40:')]) expect(passwords.isHash(odd)).toBe(false);
  });
});
