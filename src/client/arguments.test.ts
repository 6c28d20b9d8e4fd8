// Passes unusual JavaScript values as every argument and option of the library. Each value must either have a
// documented meaning, or be refused with an error that names the argument, before any request is sent.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import type { ClientEnvironment } from './base/environment.js';
import { nearest } from './base/nearest.js';
import * as library from './index.js';

const { Client, Fence, op, when } = library;

const ODD: Readonly<Record<string, unknown>> = {
  undefined: undefined,
  null: null,
  NaN: Number.NaN,
  Infinity: Number.POSITIVE_INFINITY,
  negative: -1,
  zero: 0,
  whole: 20,
  fraction: 1.5,
  boolean: true,
  object: {},
  stranger: { surely: 'nobody knows this' },
  array: ['a'],
  symbol: Symbol('a'),
  date: new Date(0),
  bigint: 5n,
  hugeBigint: 2n ** 70n,
  words: new Uint16Array([1]),
  buffer: new ArrayBuffer(1),
  bytes: new Uint8Array([1]),
  text: 'a',
  emptyText: '',
  loneSurrogate: 'a\ud800',
  function: () => undefined,
};

const numbers = ['Infinity', 'negative', 'zero', 'whole', 'fraction'];
const texts = ['text', 'emptyText', 'loneSurrogate'];
/** The values from `ODD` that each kind of argument accepts. */
const TAKES = {
  bytes: ['bytes', 'text', 'emptyText'],
  onlyBytes: ['bytes'],
  notEmpty: ['bytes', 'text'],
  flag: ['boolean'],
  whole: ['negative', 'zero', 'whole'],
  integer: ['negative', 'zero', 'whole', 'bigint'],
  ttl: ['whole'],
  seconds: ['negative', 'zero', 'whole', 'fraction'],
  ms: numbers,
  staleness: ['zero', 'whole'],
  id: ['bigint'],
  text: texts,
  name: ['text'],
  texts: ['array'],
  callback: ['function'],
  nothing: [],
  options: ['object'],
  json: ['null', 'negative', 'zero', 'whole', 'fraction', 'boolean', 'object', 'stranger', 'array', ...texts],
} as const satisfies Record<string, readonly string[]>;
type Takes = keyof typeof TAKES;

/** These options do not accept undefined. */
const PROTECTIVE = ['idempotencyKey', 'ttlSeconds', 'lease', 'keepLease', 'min', 'max'];

type Options = Readonly<Record<string, Takes>>;
const call: Options = { timeoutMs: 'ms', signal: 'nothing' };
const write: Options = { ...call, idempotencyKey: 'name' };
const get: Options = {
  ...call,
  maxStalenessMs: 'staleness',
  revision: 'whole',
  serializable: 'flag',
  keysOnly: 'flag',
};
const range: Options = {
  ...get,
  limit: 'whole',
  countOnly: 'flag',
  sortBy: 'nothing',
  order: 'nothing',
  minModRevision: 'whole',
  maxModRevision: 'whole',
  minCreateRevision: 'whole',
  maxCreateRevision: 'whole',
};
const put: Options = {
  ...write,
  ttlSeconds: 'ttl',
  lease: 'id',
  keepLease: 'flag',
  keepValue: 'flag',
  prevKv: 'flag',
};
const remove: Options = { ...write, prevKv: 'flag' };
const watch: Options = {
  startRevision: 'whole',
  prevKv: 'flag',
  ignorePuts: 'flag',
  ignoreDeletes: 'flag',
  progressNotify: 'flag',
  signal: 'nothing',
};
const wait: Options = { timeoutMs: 'ms', signal: 'nothing', onQueued: 'callback', onBlocked: 'callback' };
const { timeoutMs: _timeoutMs, signal: _signal, maxStalenessMs: _maxStalenessMs, ...selection } = range;

const key = ['key', 'bytes', 'a'] as const;
const prefix = ['prefix', 'bytes', 'a'] as const;
const start = ['key', 'notEmpty', 'a'] as const;
const deletedPrefix = ['prefix', 'notEmpty', 'a'] as const;
const value = ['value', 'bytes', 'a'] as const;
const end = ['end', 'bytes', 'b'] as const;
const rangeEnd = ['rangeEnd', 'bytes', 'b'] as const;
const operator = ['operator', 'nothing', '='] as const;
const name = ['name', 'bytes', 'a'] as const;
const session = ['session', 'nothing', { lease: 7n, signal: new AbortController().signal }] as const;
const revision = ['revision', 'whole', 1] as const;
const id = ['id', 'id', 1n] as const;
const peers = ['peerURLs', 'texts', ['http://a:1']] as const;

type Argument = readonly [name: string, takes: Takes, usual: unknown];
/** The arguments in order, followed by the options. */
type Signature = readonly [...Argument[], Options] | readonly Argument[];

/** The signature of every exported function and method. */
const SIGNATURES: Readonly<Record<string, Readonly<Record<string, Signature>>>> = {
  'client.kv': {
    get: [key, get],
    getText: [key, get],
    getJson: [key, get],
    range: [key, end, range],
    prefix: [prefix, range],
    from: [key, range],
    scan: [prefix, { ...get, pageKeys: 'whole' }],
    put: [key, value, put],
    putJson: [key, ['value', 'json', 1], put],
    add: [key, ['delta', 'integer', 1], { ...write, min: 'integer', max: 'integer' }],
    delete: [key, remove],
    deleteRange: [start, end, remove],
    deletePrefix: [deletedPrefix, remove],
    deleteAll: [remove],
    compact: [revision, { ...call, physical: 'flag' }],
    txn: [],
  },
  'client.watch': { key: [key, watch], prefix: [prefix, watch], range: [key, end, watch], close: [] },
  'client.lease': {
    grant: [['ttlSeconds', 'seconds', 5], { ...call, id: 'id', home: 'bytes' }],
    revoke: [id, call],
    timeToLive: [id, { ...call, keys: 'flag' }],
    list: [call],
    session: [['ttlSeconds', 'seconds', 5], { ...call, lease: 'id', graceMs: 'ms', home: 'bytes' }],
    keepAliveOnce: [id],
    renew: [id],
    close: [],
  },
  'client.lock': {
    acquire: [name, session, { ...wait, shared: 'flag' }],
    tryAcquire: [name, session, { ...wait, shared: 'flag' }],
  },
  'client.semaphore': {
    acquire: [name, ['count', 'ttl', 4], session, wait],
    tryAcquire: [name, ['count', 'ttl', 4], session, wait],
  },
  'client.election': {
    campaign: [name, value, session, wait],
    leader: [name, call],
    observe: [name, { signal: 'nothing', onBlocked: 'callback' }],
    observations: [name, { signal: 'nothing', onBlocked: 'callback' }],
  },
  'client.cluster': {
    members: [call],
    add: [peers, { ...call, learner: 'flag' }],
    remove: [id, call],
    update: [id, peers, call],
    promote: [id, call],
  },
  'client.maintenance': {
    status: [call],
    hashKv: [revision, call],
    alarms: [call],
    disarm: [['alarm', 'options', {}], call],
    defragment: [call],
    moveLeader: [['to', 'id', 1n], call],
    snapshot: [{ signal: 'nothing' }],
  },
  client: {
    namespace: [['prefix', 'onlyBytes', 'a/'], { allowOverlap: 'flag' }],
    atomically: [['action', 'callback', () => 1], { ...call, attemptsMax: 'whole' }],
    atomicallyWithRevision: [['action', 'callback', () => 1], { ...call, attemptsMax: 'whole' }],
    collection: [['prefix', 'name', 'a']],
    snapshotThenWatch: [prefix, { signal: 'nothing' }],
    cache: [prefix, call],
    close: [],
    call: [['method', 'nothing', KVService.range], ['request', 'options', {}], ['kind', 'nothing', 'read'], call],
  },
  op: {
    get: [key, selection],
    range: [key, rangeEnd, selection],
    prefix: [prefix, selection],
    put: [key, value, { lease: 'id', keepLease: 'flag', keepValue: 'flag', prevKv: 'flag' }],
    add: [key, ['delta', 'integer', 1], { min: 'integer', max: 'integer' }],
    delete: [start, rangeEnd, { prevKv: 'flag' }],
    deletePrefix: [deletedPrefix, { prevKv: 'flag' }],
    deleteAll: [{ prevKv: 'flag' }],
    txn: [['request', 'options', {}]],
  },
  when: {
    value: [key, operator, value],
    version: [key, operator, ['version', 'whole', 1]],
    createRevision: [key, operator, ['createRevision', 'whole', 1]],
    modRevision: [key, operator, ['modRevision', 'whole', 1]],
    lease: [key, operator, ['lease', 'id', 1n]],
    held: [['holder', 'nothing', { key: 'a', token: 1 }]],
    all: [
      ['compare', 'options', {}],
      ['end', 'notEmpty', 'b'],
    ],
    exists: [key],
    missing: [key],
  },
  txn: {
    if: [['comparison 1', 'options', {}]],
    do: [['operation 1', 'options', {}]],
    else: [['operation 1', 'options', {}]],
    commit: [{ ...write, maxStalenessMs: 'staleness' }],
  },
  fence: {
    check: [
      ['name', 'text', 'a'],
      ['token', 'ttl', 1],
    ],
    forget: [['name', 'text', 'a']],
  },
  library: {
    prefixRange: [prefix],
    prefixEnd: [prefix],
    textOf: [['bytes', 'onlyBytes', Buffer.of(49)]],
    jsonOf: [['bytes', 'onlyBytes', Buffer.of(49)]],
  },
};

/** The method paths of the requests that the library has sent. */
let sent: string[] = [];

/** Simulates a server that accepts every request and never responds. */
const environment: ClientEnvironment = {
  nowMs: () => 0,
  random: () => 0.5,
  after: () => ({ cancel: () => {} }),
  defer: () => {},
  channel: () => ({
    connect: () => true,
    isUnreachable: false,
    unary: (path, _request, _deadline, done) => {
      if (!path.startsWith('/hexkeep.v1.Server')) sent.push(path);
      return { cancel: () => done(new library.RpcError(library.Code.canceled, 'cancelled'), undefined) };
    },
    stream: (path) => {
      sent.push(path);
      return { send: () => {}, finish: () => {}, pause: () => {}, resume: () => {}, cancel: () => {} };
    },
    close: () => {},
  }),
};

let client: library.Client;
beforeEach(() => {
  sent = [];
  client = new Client({ endpoints: ['a:1'], environment });
});
afterEach(() => client.close());

type Functions = Readonly<Record<string, (...args: unknown[]) => unknown>>;

function targetOf(owner: string): Functions {
  const [first, second] = owner.split('.');
  const roots = { client, op, when, txn: client.kv.txn(), fence: new Fence(), library };
  const root = roots[first as keyof typeof roots];
  return (second === undefined ? root : root[second as never]) as unknown as Functions;
}

/** Returns the error that a call fails with immediately, or undefined if the call proceeds. */
async function refusalOf(owner: string, method: string, args: readonly unknown[]): Promise<Error | undefined> {
  try {
    const target = targetOf(owner);
    const result = target[method]?.(...args);
    const iterator = (result as AsyncIterable<unknown> | undefined)?.[Symbol.asyncIterator]?.();
    const isGenerator = iterator !== undefined && !(result instanceof library.Watcher);
    const answer = isGenerator ? iterator.next() : result;
    const turn = new Promise((resolve) => setImmediate(resolve));
    await Promise.race([answer, turn]);
    if (answer instanceof Promise) answer.catch(() => {});
    return undefined;
  } catch (error) {
    return error as Error;
  }
}

const isOptions = (part: Argument | Options): part is Options => !Array.isArray(part);

describe.each(Object.entries(SIGNATURES))('%s', (owner, methods) => {
  it.each(Object.entries(methods))('%s', async (method, signature) => {
    const usual = (signature as readonly (Argument | Options)[]).map((part) => (isOptions(part) ? {} : part[2]));
    const wrong: string[] = [];
    const expectOne = async (at: number, given: unknown, what: string, argument: string, isTaken: boolean) => {
      sent = [];
      const args = usual.with(at, given);
      const error = await refusalOf(owner, method, args);
      const isRefused = error instanceof TypeError || error instanceof RangeError;
      if (isTaken && isRefused && error.message.includes(argument)) wrong.push(`${argument} refuses ${what}`);
      if (isTaken) return;
      if (!isRefused) wrong.push(`${argument} takes ${what}: ${error}`);
      else if (!error.message.includes(argument)) wrong.push(`${argument}, ${what}: the error says "${error.message}"`);
      if (sent.length > 0) wrong.push(`${argument}, ${what}: ${sent} was sent`);
    };
    for (const [at, part] of signature.entries()) {
      for (const [what, odd] of Object.entries(ODD)) {
        if (!isOptions(part)) {
          const [argument, takes] = part;
          const isOptional = odd === undefined && argument === 'rangeEnd' && method === 'delete';
          const isDefault =
            odd === undefined && ((owner === 'client.maintenance' && argument === 'revision') || method === 'session');
          const isTaken = (TAKES[takes] as readonly string[]).includes(what) || isOptional || isDefault;
          await expectOne(at, odd, what, argument, isTaken);
          continue;
        }
        const isIndex = owner === 'op' && method === 'get' && typeof odd === 'number';
        await expectOne(at, odd, what, 'options', what === 'undefined' || what === 'object' || isIndex);
        for (const [option, takes] of Object.entries(part)) {
          const isTaken =
            (odd === undefined && (method === 'session' || !PROTECTIVE.includes(option))) ||
            (TAKES[takes] as readonly string[]).includes(what);
          await expectOne(at, { [option]: odd }, what, option, isTaken);
        }
      }
    }
    // A function that declares no options must refuse them too.
    const isExempt = method === 'close' || owner === 'library';
    if (!signature.some(isOptions) && !isExempt) {
      const error = await refusalOf(owner, method, [...usual, { surely: 'nobody knows this' }]);
      if (!(error instanceof TypeError)) wrong.push('options are ignored');
    }
    expect(wrong).toEqual([]);
  });

  it('has no function that is missing from the table', () => {
    const target = targetOf(owner);
    const own = owner === 'library' ? [] : Object.getOwnPropertyNames(target);
    const isPlain = ['op', 'when', 'library'].includes(owner);
    const prototypes = isPlain ? [] : [Object.getPrototypeOf(target), owner === 'client' ? library.Keys.prototype : {}];
    const names = [...own, ...prototypes.flatMap((prototype) => Object.getOwnPropertyNames(prototype))];
    const functions = names.filter(
      (one) => !['constructor', 'request', 'then'].includes(one) && typeof target[one] === 'function',
    );
    expect([...new Set(functions)].filter((one) => methods[one] === undefined)).toEqual([]);
  });
});

describe('errors', () => {
  const make = (options: object) => () => new Client({ endpoints: ['a:1'], environment, ...options } as never);

  it('show the value, the accepted values, and the most similar option name', async () => {
    await expect(client.kv.put('a', 20 as never)).rejects.toThrow('value is 20: give a string or bytes (a Uint8Array)');
    await expect(client.kv.put('a', 'b', { ttl: 5 } as never)).rejects.toThrow(
      'options.ttl is not known: did you mean ttlSeconds?',
    );
    await expect(async () => client.kv.scan('a', { limit: 5 } as never).next()).rejects.toThrow('leave its loop');
    expect(() => when.modRevision('a', '==' as never, 1)).toThrow("operator is '==': give =, !=, < or >");
    expect(make({ callTimeoutMS: 5 })).toThrow('options.callTimeoutMS is not known: did you mean callTimeoutMs?');
    expect(make({ endpoints: 'a:1' })).toThrow("options.endpoints is 'a:1': give an array of strings");
    expect(make({ credentials: { username: 'a' } })).toThrow('options.credentials.password is');
    expect(make({ tls: { CA: 'x' } })).toThrow('options.tls.CA is not known: did you mean ca?');
    expect(nearest('signl', ['timeoutMs', 'signal'])).toBe('signal');
  });

  it('suggest no unrelated option', async () => {
    const put = (options: object) => client.kv.put('a', 'b', options);
    await expect(put({ guard: {} })).rejects.toThrow('options.guard is not known: a guard is a condition, as in');
    await expect(put({ session: {} })).rejects.toThrow(/options.session is not known: the known ones are .*lease/);
    await expect(client.lease.session(5, { guard: true } as object)).rejects.toThrow('did you mean guarded?');
  });

  it('name an invalid option of a cache, wherever its collection comes from', async () => {
    const service = client.ownership.group('a').service({ state: { items: library.typed() }, methods: { a: () => 1 } });
    for (const collection of [client.collection('a'), service.collections('a').items]) {
      const cache = (options: object) => collection.cache(options);
      await expect(cache({ signal: Promise.resolve() })).rejects.toThrow('options.signal is a promise: give an');
      await expect(cache({ onErorr: () => {} })).rejects.toThrow('did you mean onError?');
    }
    expect(sent).toEqual([]);
  });

  it('do not reveal secrets', () => {
    expect(make({ credentials: { username: 'a', password: 12345 } })).toThrow(
      /password is a value of type number: give/,
    );
  });

  it('name the invalid field of a message', () => {
    const txn = client.kv.txn();
    expect(() => txn.do({ requestPut: { key: Buffer.from('a'), value: 'b' as never } })).toThrow(
      "operation 1.requestPut.value is 'b': give bytes (a Uint8Array)",
    );
    expect(() => txn.if({ key: Buffer.from('a'), result: 'EQUAL' as never })).toThrow(
      "comparison 1.result is 'EQUAL': give 0 (EQUAL), 1 (GREATER), 2 (LESS), 3 (NOT_EQUAL)",
    );
    expect(() => op.txn({ sucess: [] } as never)).toThrow('request.sucess is not known: did you mean success?');
    expect(() => op.txn({ success: [op.get('a'), 5 as never] })).toThrow('request.success[1] is 5: give an object');
  });
});
