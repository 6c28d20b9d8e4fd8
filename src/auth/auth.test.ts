import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, it } from 'vitest';
import { simScrypt } from '../../jepsen-lite/runtime/sim-node.js';
import { UserTable as UserTableRecord } from '../../proto/gen/users.js';
import { FakeNode } from '../../test/fakes/node.js';
import type { NodeConfig } from '../config.js';
import { limits } from '../limits.js';
import { UserAction, type UserTable } from '../mvcc/tables/user-table.js';
import type { GroupState } from '../storage/types.js';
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

const who = (token: string, commonName?: string): string => {
  const metadata = new Map(token === '' ? [] : [['token', token]]);
  try {
    return auth.identify({ metadata, commonName }).user.name;
  } catch (error) {
    return (error as Error).message.replace('etcdserver: ', '');
  }
};
/** Permits go on being renewed meanwhile. */
const pass = (seconds: number) => node.scheduler.advance(seconds * 1_000);

beforeEach(() => start());

describe('a simple token', () => {
  it('is good for its time after the last use', async () => {
    const token = await auth.authenticate('bob', 'bob');
    await pass(1);
    const unused = await auth.authenticate('bob', 'bob');
    for (let i = 0; i < 3; i++) {
      await pass(250);
      expect(who(token)).toBe('bob');
    }
    expect(who(unused)).toBe('invalid auth token');
    await pass(301);
    expect(who(token)).toBe('invalid auth token');
  });

  it('stays good while it is used, however many others are', () => {
    let nowMs = 0;
    const open = (token: string) => ({ name: token, expiresMs: Number(token) + 10, slides: true });
    const tokens = new KnownTokens({ issue: () => '', open }, 10, () => nowMs);
    for (; nowMs < 20; nowMs += 5) tokens.open('0');
    for (let i = 1; i <= limits.tokensKnownMax; i++) {
      tokens.open(`${nowMs}.${i}1`);
      if (i % 1_000 === 0) expect(tokens.open('0').name).toBe('0');
    }
  });

  it('is void when it was changed, and when its user or his password is another one', async () => {
    const token = await auth.authenticate('bob', 'bob');
    const [name = '', ...rest] = token.split('.');
    expect(name).toBe(Buffer.from('bob').toString('base64url'));
    expect(who([Buffer.from('root').toString('base64url'), ...rest].join('.'))).toBe('invalid auth token');
    expect(who(`${token.slice(0, -1)}${token.endsWith('A') ? 'B' : 'A'}`)).toBe('invalid auth token');
    for (const odd of ['', '.', 'a.b.c.d', 'x'.repeat(10_000)])
      expect(who(odd)).toMatch(/invalid auth token|name is empty/);
    await auth.change(UserAction.changePassword, {
      user: 'bob',
      password: await auth.hashOf({ password: 'x', hashedPassword: '' }),
    });
    expect(who(token)).toBe('invalid auth token');
    const later = await auth.authenticate('bob', 'x');
    await auth.change(UserAction.deleteUser, { user: 'bob' });
    await auth.change(UserAction.addUser, {
      user: 'bob',
      password: await auth.hashOf({ password: 'x', hashedPassword: '' }),
    });
    expect(who(later)).toBe('invalid auth token');
  });

  it('is void when users were turned off and on again', async () => {
    const token = await auth.authenticate('root', 'root');
    await auth.change(UserAction.disable, {});
    await expect(auth.authenticate('root', 'root')).rejects.toThrow('authentication is not enabled');
    await auth.enable();
    expect(who(token)).toBe('invalid auth token');
  });

  it('is void so also at a member that hears of both at once, with a snapshot', async () => {
    const token = await auth.authenticate('root', 'root');
    expect(who(token)).toBe('root');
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
    expect(who(token)).toBe('invalid auth token');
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

  it('is good until its end, and until any user changes', async () => {
    const token = await auth.authenticate('bob', 'bob');
    expect(who(token)).toBe('bob');
    await pass(50);
    expect(who(token)).toBe('bob');
    await pass(11);
    expect(who(token)).toBe('invalid auth token');
    const next = await auth.authenticate('bob', 'bob');
    await auth.change(UserAction.addRole, { role: 'r' });
    expect(who(next)).toBe('revision of auth store is old');
  });

  it('is for nobody whose password was changed while it was compared', async () => {
    const password = await auth.hashOf({ password: 'x', hashedPassword: '' });
    const login = expect(auth.authenticate('bob', 'bob')).rejects.toThrow('authentication failed');
    await auth.change(UserAction.changePassword, { user: 'bob', password });
    await login;
  });

  it('may be made by others, and is refused unless it is signed, complete and of our algorithm', () => {
    const claims = { username: 'bob', revision: 99, exp: 9_999 };
    expect(who(signed(head, claims))).toBe('bob');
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
    expect(wrong.map((token) => who(token))).toEqual(wrong.map(() => 'invalid auth token'));
  });
});

it('a certificate names a user only where the server asks for certificates', async () => {
  expect(who('', 'bob')).toBe('user name is empty');
  await start({ clientTls: { certFile: 'c', keyFile: 'k', clientCertAuth: true } });
  expect([who('', 'bob'), who('', 'nobody'), who('x', 'bob')]).toEqual([
    'bob',
    'permission denied',
    'invalid auth token',
  ]);
});

describe('passwords', () => {
  it('nobody learns whether it is the name or the password that is wrong', async () => {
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

  it('are hashed a few at a time, for unknown users, too', async () => {
    let [running, most, computed] = [0, 0, 0];
    const passwords = new Passwords({
      random: node.host.runtime.random,
      scrypt: async (...given) => {
        most = Math.max(most, ++running);
        computed++;
        await new Promise((resolve) => setImmediate(resolve));
        running--;
        return simScrypt(...given);
      },
    });
    const hashed = await passwords.hash('p');
    const answers = await Promise.all(
      ['p', 'q', 'p', 'p', 'q'].map((word, i) => passwords.isRight(i === 3 ? undefined : hashed, word)),
    );
    expect(answers).toEqual([true, false, true, false, false]);
    expect([most, computed]).toEqual([limits.passwordHashesMax, 6]);
    // Of those that have to wait, none is computed for whom nobody waits any more.
    const given = await Promise.allSettled(
      Array.from({ length: 5 }, () => passwords.isRight(hashed, 'p', () => false)),
    );
    expect(given.every(({ status }) => status === 'rejected')).toBe(true);
    expect([computed, await passwords.isRight(hashed, 'p')]).toEqual([6, true]);
    expect(passwords.isHash(hashed)).toBe(true);
    for (const odd of ['p', hashed.slice(1), hashed.replace(':14:', ':40:')]) expect(passwords.isHash(odd)).toBe(false);
  });
});
