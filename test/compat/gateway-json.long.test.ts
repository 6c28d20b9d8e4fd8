// Unusual but harmless JSON in every field of every message of etcd's gateway: both servers must accept and reject the
// same inputs.
// Needs: etcd

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type FieldType, type MessageType, messagesOf } from '../../src/server/gateway/message-types.js';
import { Cluster } from '../support/harness/cluster.js';
import { ETCD_MINOR } from './releases.js';

const b64 = (text: string): string => Buffer.from(text).toString('base64');

/** Values as JSON source text. */
const BYTES = ['"YWJjYQ=="', '"YWJj\\nYWJj\\r\\n"', '"\\/+8="', '"/+8="', '""', 'null', '[98,99]'];
const BYTES_REFUSED = [
  '"%%"',
  '"YW Jj"',
  '"YWJjY"',
  '"YQ==YQ=="',
  '"YWJj="',
  '5',
  'true',
  '{}',
  '[256]',
  '[-1]',
  '["a"]',
];
/** Values that etcd 3.4 rejects and later releases accept. */
const BYTES_LATER = ['"YWJjYQ"', '"_-8="', '"_-8"'];
const WHOLE = ['1', '"1"', '" 1 "', '"null"', 'null'];
/** Values that etcd 3.4 rejects, at least for unsigned fields. */
const WHOLE_LATER = ['1.0', '1e0', '"1e0"', '-0'];
/** Values that etcd 3.4 accepts and 3.6 rejects. */
const EARLIER = ['[98,99]', '" 1 "', '"null"'];
const WHOLE_REFUSED = ['"1.5"', '""', '"x"', '"+1"', '"01"', 'true', '{}', '[]', '1e400'];
const LARGE = [
  '-1',
  '"-1"',
  '9007199254740993',
  '"9223372036854775807"',
  '9223372036854775808',
  '18446744073709551615',
];
const TOO_LARGE = ['18446744073709551616', '"-9223372036854775809"'];

/**
 * All unusual values, used for the first fields of each type. Later fields get only enough to show that they are parsed
 * alike.
 */
const LONG_LISTS: Readonly<Record<string, readonly string[]>> = {
  bytes: [...BYTES, ...BYTES_REFUSED, ...BYTES_LATER],
  int64: [...WHOLE, ...WHOLE_LATER, ...WHOLE_REFUSED, ...LARGE, ...TOO_LARGE],
  uint64: [...WHOLE, ...WHOLE_LATER, ...WHOLE_REFUSED, ...LARGE, ...TOO_LARGE],
};
const SHORT_LISTS: typeof LONG_LISTS = {
  bytes: ['"YWJj\\nYWJj\\r\\n"', 'null', '"%%"', '5', '"YWJjYQ"'],
  int64: ['1', '"1"', 'null', '9007199254740993', '1.5', '"x"'],
  uint64: ['1', '"1"', 'null', '18446744073709551615', '-1', '"x"'],
};
const LONG_LISTS_OF_A_TYPE = 3;

function valuesFor({ type, isRepeated }: FieldType, seen: number): readonly string[] {
  if (isRepeated) return ['[]', 'null', '{}', '"x"', '5', '[5]', '[null]', '[[]]'];
  if (typeof type === 'object') {
    if (type.kind === 'message') return ['{}', 'null', '[]', '5', '"x"', '{"unknown":[{"a":1}]}'];
    const names = [...type.numbers.keys()];
    return [
      ...names.map((name) => `"${name}"`),
      '1',
      'null',
      `"${names[0]?.toLowerCase()}"`,
      '"1"',
      '""',
      '1.5',
      '3000000000',
      '{}',
    ];
  }
  if (type === 'string') return ['"x"', '"\\ud800"', 'null', '5', 'true', '{}', '[]'];
  if (type === 'bool') return ['true', 'false', 'null', '"true"', '1', '0', '{}'];
  return (seen < LONG_LISTS_OF_A_TYPE ? LONG_LISTS : SHORT_LISTS)[type] ?? [];
}

type Body = Record<string, unknown>;

interface Call {
  readonly path: string;
  readonly rpc: string;
  /** Builds a request that uses `key`, which is different for each case. */
  readonly body: (key: string) => Body;
  /** True if a second call with the same name would block until the first is released. */
  readonly waits?: boolean;
}

const txn = (key: string): Body => ({
  compare: [{ key, target: 'VERSION', result: 'EQUAL', version: '0' }],
  success: [{ request_put: { key, value: b64('new') } }],
  failure: [{ request_put: { key, value: b64('old') } }],
});

const CALLS: readonly Call[] = [
  { path: 'kv/range', rpc: 'etcdserverpb.KV/Range', body: (key) => ({ key }) },
  { path: 'kv/put', rpc: 'etcdserverpb.KV/Put', body: (key) => ({ key, value: b64('v') }) },
  { path: 'kv/deleterange', rpc: 'etcdserverpb.KV/DeleteRange', body: (key) => ({ key }) },
  { path: 'kv/txn', rpc: 'etcdserverpb.KV/Txn', body: txn },
  { path: 'watch', rpc: 'etcdserverpb.Watch/Watch', body: (key) => ({ create_request: { key } }) },
  { path: 'lease/grant', rpc: 'etcdserverpb.Lease/LeaseGrant', body: () => ({ TTL: 600 }) },
  { path: 'lease/revoke', rpc: 'etcdserverpb.Lease/LeaseRevoke', body: () => ({ ID: 5 }) },
  { path: 'lease/keepalive', rpc: 'etcdserverpb.Lease/LeaseKeepAlive', body: () => ({ ID: 5 }) },
  { path: 'lease/timetolive', rpc: 'etcdserverpb.Lease/LeaseTimeToLive', body: () => ({ ID: 5 }) },
  { path: 'lease/leases', rpc: 'etcdserverpb.Lease/LeaseLeases', body: () => ({}) },
  { path: 'cluster/member/add', rpc: 'etcdserverpb.Cluster/MemberAdd', body: () => ({ peerURLs: ['no URL'] }) },
  { path: 'cluster/member/remove', rpc: 'etcdserverpb.Cluster/MemberRemove', body: () => ({ ID: 5 }) },
  {
    path: 'cluster/member/update',
    rpc: 'etcdserverpb.Cluster/MemberUpdate',
    body: () => ({ ID: 5, peerURLs: ['http://127.0.0.1:1'] }),
  },
  { path: 'cluster/member/list', rpc: 'etcdserverpb.Cluster/MemberList', body: () => ({}) },
  { path: 'cluster/member/promote', rpc: 'etcdserverpb.Cluster/MemberPromote', body: () => ({ ID: 5 }) },
  { path: 'lock/lock', rpc: 'v3lockpb.Lock/Lock', body: (name) => ({ name }), waits: true },
  { path: 'lock/unlock', rpc: 'v3lockpb.Lock/Unlock', body: (key) => ({ key }) },
  { path: 'election/campaign', rpc: 'v3electionpb.Election/Campaign', body: (name) => ({ name }), waits: true },
  { path: 'election/leader', rpc: 'v3electionpb.Election/Leader', body: (name) => ({ name }) },
  { path: 'election/proclaim', rpc: 'v3electionpb.Election/Proclaim', body: (key) => ({ leader: { name: key, key } }) },
  { path: 'election/resign', rpc: 'v3electionpb.Election/Resign', body: (key) => ({ leader: { name: key, key } }) },
  { path: 'maintenance/status', rpc: 'etcdserverpb.Maintenance/Status', body: () => ({}) },
  { path: 'maintenance/defragment', rpc: 'etcdserverpb.Maintenance/Defragment', body: () => ({}) },
  { path: 'maintenance/hash', rpc: 'etcdserverpb.Maintenance/Hash', body: () => ({}) },
  {
    path: 'maintenance/transfer-leadership',
    rpc: 'etcdserverpb.Maintenance/MoveLeader',
    body: () => ({ targetID: 5 }),
  },
  { path: 'maintenance/alarm', rpc: 'etcdserverpb.Maintenance/Alarm', body: () => ({}) },
  { path: 'kv/compaction', rpc: 'etcdserverpb.KV/Compact', body: () => ({ revision: 1 }) },
];

interface Case {
  readonly call: Call;
  readonly key: string;
  readonly text: string;
  /** Describes what is unusual about the request. */
  readonly name: string;
}

const ODD = '"@odd"';

/** Variations of the whole body. Each function receives the JSON of a valid request. */
const BODIES: readonly (readonly [name: string, text: (json: string) => string])[] = [
  ['as it is', (json) => json],
  ['white space around it', (json) => `\n  ${json} \r\n\t\n`],
  ['trailing text', (json) => `${json} xyz`],
  ['a byte order mark', (json) => `\ufeff${json}`],
  ['unknown names', (json) => `{"nothing":{"of":["that",null,1e999]},${json.slice(1)}`.replace(',}', '}')],
  ['cut short', (json) => json.slice(0, -1)],
  ['an extra comma', (json) => json.replace(/.$/, ',}')],
  ['single quotes', (json) => json.replaceAll('"', "'").replace('{}', "{'a':1}")],
  ['a list', () => '[]'],
  ['a number', () => '5'],
  ['a string', () => '"x"'],
];
/** Bodies without any fields. */
const EMPTY_BODIES: typeof BODIES = [
  ['nothing', () => ''],
  ['white space', () => ' \n'],
  ['null', () => 'null'],
  ['an empty object', () => '{}'],
];

/** Fields from this number on are Hexkeep's own, so etcd has no behaviour to compare with. */
const FIRST_OWN_FIELD = 1_000;

function casesOf(): Case[] {
  const cases: Case[] = [];
  const seen = new Set<string>();
  const ofType = new Map<unknown, number>();
  const add = (call: Call, name: string, write: (key: string) => string): void => {
    const key = b64(`odd/${cases.length}`);
    // A watch does not respond to every message, so a second one follows that always gets a response.
    const text = call.path === 'watch' ? `${write(key)}\n{"create_request":{"key":"${key}"}}` : write(key);
    cases.push({ call, key, name: `${call.path}: ${name}`, text });
  };
  /** Varies each field of `type`. `place` finds or creates that message inside a request. */
  const vary = (call: Call, type: MessageType, where: string, place: (body: Body) => Body): void => {
    if (seen.has(type.name)) return;
    seen.add(type.name);
    for (const field of type.fields.filter(({ number }) => number < FIRST_OWN_FIELD)) {
      const before = ofType.get(field.type) ?? 0;
      ofType.set(field.type, before + 1);
      for (const value of valuesFor(field, before)) {
        // Skip valid lock and election names: an earlier case may already hold that name, and the call would block.
        if (call.waits === true && field.name === 'name' && !BYTES_REFUSED.includes(value)) continue;
        if (CRASHES_ETCD.some((name) => name === `${call.path}: ${field.name} = ${value}`)) continue;
        add(call, `${where}${field.name} = ${value}`, (key) => {
          const body = call.body(key);
          const message = place(body);
          for (const { name, oneof } of type.fields)
            if (oneof !== undefined && oneof === field.oneof) delete message[name];
          message[field.name] = '@odd';
          return JSON.stringify(body).replace(ODD, () => value);
        });
      }
      if (typeof field.type !== 'object' || field.type.kind !== 'message') continue;
      vary(call, field.type, `${where}${field.name}.`, (body) => {
        const message = place(body);
        for (const { name, oneof } of type.fields) {
          if (name !== field.name && oneof !== undefined && oneof === field.oneof) delete message[name];
        }
        const found = message[field.name] ?? {};
        const inner = (Array.isArray(found) ? found[0] : found) as Body;
        message[field.name] = field.isRepeated ? [inner] : inner;
        return inner;
      });
    }
  };
  for (const call of CALLS) {
    const bodies = call.waits === true ? BODIES : [...BODIES, ...EMPTY_BODIES];
    for (const [name, text] of bodies) add(call, name, (key) => text(JSON.stringify(call.body(key))));
    vary(call, messagesOf(`/${call.rpc}`).request, '', (body) => body);
  }
  return cases;
}

/** Requests that make etcd panic. */
const CRASHES_ETCD = ['maintenance/alarm: action = "ACTIVATE"', 'maintenance/alarm: action = 1'];

const INVALID = '400, code 3';

/** The intended differences between the servers, with their reasons. */
const DIFFERENCES: readonly (readonly [why: string, concerns: (c: Case, etcd: unknown, ours: unknown) => boolean])[] = [
  [
    'etcd 3.6 accepts these forms of bytes and integers',
    ({ name }) => ETCD_MINOR < 6 && [...BYTES_LATER, ...WHOLE_LATER].some((value) => name.endsWith(` = ${value}`)),
  ],
  [
    'etcd 3.4 accepts these values and bodies',
    ({ name }, etcd) =>
      ETCD_MINOR >= 6 &&
      etcd === INVALID &&
      (name.endsWith(': null') || EARLIER.some((value) => name.endsWith(` = ${value}`))),
  ],
  [
    'etcd 3.6 takes a misspelled name of an enum value for the first value, and so runs another request',
    ({ name }, _, ours) =>
      ETCD_MINOR >= 6 && ours === INVALID && /(sort_order|target|result|action|alarm) = "[a-z1]*"$/.test(name),
  ],
  [
    'FAILED_PRECONDITION has status 400 from etcd 3.5 on',
    (_, etcd, ours) => etcd === '412, code 9' && ours === '400, code 9',
  ],
  [
    'an unparsable stream message is a client error, as in unary calls',
    ({ call }, etcd, ours) => isStream(call) && etcd === '500, code 2' && ours === INVALID,
  ],
  [
    'an unparsable message later in a stream is not silently ignored',
    ({ call, name }, _, ours) => isStream(call) && /cut short|trailing text|order mark/.test(name) && ours === INVALID,
  ],
  ['etcd drops the connection, or treats a missing message as a request', ({ name }) => name.endsWith('[null]')],
  [
    'etcd 3.4 does not know the field',
    ({ name }) => ETCD_MINOR < 5 && name.startsWith('cluster/member/list: linearizable'),
  ],
  [
    'a member must have an address',
    ({ name }) => /^cluster\/member\/update: (peerURLs = (\[\]|null)|nothing|null|white space$|an empty)/.test(name),
  ],
];

const isStream = ({ path }: Call): boolean => path === 'watch' || path === 'lease/keepalive';

const cases = casesOf();

async function outcome(endpoint: string, { call, key, text }: Case): Promise<unknown> {
  const post = (path: string, body: string, signal?: AbortSignal): Promise<Response> =>
    fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body, signal: signal ?? null });
  const leaving = new AbortController();
  const timer = setTimeout(() => leaving.abort(), 20_000);
  try {
    // etcd silently drops a membership change until its Raft counts the previous one as applied, which a write ensures.
    if (call.path.startsWith('cluster/')) await (await post('kv/put', JSON.stringify({ key }), leaving.signal)).text();
    const response = await post(call.path, text, leaving.signal);
    if (response.status !== 200) {
      const { code } = (await response.json()) as { code: number };
      return `${response.status}, code ${code}`;
    }
    if (call.path === 'watch') return 'taken';
    const answer = await response.text();
    if (!call.path.startsWith('kv/')) return 'taken';
    const found = await (await post('kv/range', JSON.stringify({ key }))).json();
    return ['taken', contents(JSON.parse(answer)), contents(found)];
  } catch (error) {
    return `no answer: ${(error as Error).name}`;
  } finally {
    clearTimeout(timer);
    leaving.abort();
  }
}

/** Strips headers and revisions, which depend on which other requests each server accepted. */
const contents = (answer: unknown): unknown =>
  JSON.parse(JSON.stringify(answer, (name, value) => (/^header$|revision$/.test(name) ? undefined : value)));

const clusters: Cluster[] = [];

describe('unusual JSON', () => {
  beforeAll(async () => {
    for (const kind of ['etcd', 'hexkeep'] as const) clusters.push(await Cluster.start({ kind, size: 1 }));
  }, 60_000);
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.close())));

  it(`is accepted and rejected as by etcd in ${cases.length} cases`, async () => {
    const [etcd = '', hexkeep = ''] = clusters.map(({ members }) => members[0]?.endpoint);
    const [theirs, ours]: [unknown[], unknown[]] = [[], []];
    for (const each of cases) {
      const own = await outcome(hexkeep, each);
      ours.push(own);
      // etcd 3.6 never responds to a stream whose message it cannot parse.
      const mayHang = ETCD_MINOR >= 6 && isStream(each.call) && (own === INVALID || each.name.endsWith(': null'));
      theirs.push(mayHang ? own : await outcome(etcd, each));
    }
    const found = cases.flatMap((each, i) => {
      if (JSON.stringify(theirs[i]) === JSON.stringify(ours[i])) return [];
      if (DIFFERENCES.some(([, concerns]) => concerns(each, theirs[i], ours[i]))) return [];
      return [`${each.name}\n  ${each.text}\n  etcd: ${JSON.stringify(theirs[i])}\n  ours: ${JSON.stringify(ours[i])}`];
    });
    expect(found.join('\n')).toBe('');
  }, 120_000);
});
