// The JSON gateway as curl sees it.
// Needs: etcd

import { ETCD_MINOR } from './releases.js';
import { compareSessions, type Session, type Step, since } from './session.js';

interface Member {
  readonly name: string;
}

const b64 = (text: string): string => Buffer.from(text).toString('base64');

async function post(session: Session, path: string, body: unknown, member = 0): Promise<unknown> {
  const url = `http://${session.member(member).endpoint}${path}`;
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const response = await fetch(url, { method: 'POST', body: text });
  const answer = await response.text();
  // Hexkeep repeats the message of an error in `error`, which etcd 3.6 has dropped.
  const compared = ETCD_MINOR < 6 ? answer : answer.replace(/^\{"error":("[^"]*"),(?="message":\1)/, '{');
  return { status: response.status, type: response.headers.get('content-type'), answer: parsed(compared) };
}

/** Parses JSON and sorts object keys, because the two servers order them differently. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text, (_, value: unknown) =>
      typeof value === 'object' && value !== null && !Array.isArray(value)
        ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
        : value,
    );
  } catch {
    return text;
  }
}

const step = (name: string, path: string, body: unknown): Step => ({
  name,
  run: (session) => post(session, path, body),
});

/** Reads the first `count` lines of a streaming response, then aborts it. */
async function lines(session: Session, path: string, body: unknown, count: number, then?: () => unknown) {
  const leaving = new AbortController();
  const url = `http://${session.member(0).endpoint}${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), signal: leaving.signal });
  const found: unknown[] = [];
  let rest = '';
  for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
    const parts = (rest + Buffer.from(chunk).toString()).split('\n');
    rest = parts.pop() ?? '';
    for (const line of parts) if (line !== '') found.push(parsed(line));
    if (found.length === 1) await then?.();
    if (found.length >= count) break;
  }
  leaving.abort();
  return found;
}

const key = b64('gate/a');
const put = (value: string) => ({ key, value: b64(value) });

const steps: readonly Step[] = [
  step('put', '/v3/kv/put', put('1')),
  step('put under the older prefix', '/v3beta/kv/put', put('2')),
  step('put with the previous value', '/v3/kv/put', { ...put('3'), prev_kv: true }),
  step('names in camelCase', '/v3/kv/put', { ...put('4'), prevKv: true }),
  step('range', '/v3/kv/range', { key }),
  step('range of a prefix', '/v3/kv/range', { key: b64('gate/'), range_end: b64('gate0'), limit: '5' }),
  step('range with numbers as numbers', '/v3/kv/range', { key, limit: 5, keys_only: true }),
  step('an empty response', '/v3/kv/range', { key: b64('nothing') }),
  step('a transaction', '/v3/kv/txn', {
    compare: [{ target: 'VERSION', result: 'EQUAL', key, version: '4' }],
    success: [{ request_put: put('5') }, { requestRange: { key } }],
    failure: [{ request_range: { key } }],
  }),
  step('one that fails', '/v3/kv/txn', {
    compare: [{ target: 'VALUE', result: 'EQUAL', key, value: b64('x') }],
    failure: [{ request_range: { key } }],
  }),
  step('a future revision', '/v3/kv/range', { key, revision: '100000000' }),
  step('no key', '/v3/kv/put', {}),
  step('no body', '/v3/lease/leases', ''),
  step('a lease', '/v3/lease/grant', { TTL: '600', ID: '77' }),
  since(5, step('the same again', '/v3/lease/grant', { TTL: '600', ID: '77' })),
  step('a key with it', '/v3/kv/put', { key: b64('gate/l'), lease: '77' }),
  step('its time to live', '/v3/lease/timetolive', { ID: '77', keys: true }),
  step('its time to live, elsewhere', '/v3/kv/lease/timetolive', { ID: '77' }),
  { name: 'a renewal', run: (session) => lines(session, '/v3/lease/keepalive', { ID: '77' }, 1) },
  step('leases', '/v3/lease/leases', {}),
  step('its end', '/v3/lease/revoke', { ID: '77' }),
  step('an unknown lease', '/v3/lease/revoke', { ID: '78' }),
  {
    name: 'a watch',
    run: (session) =>
      lines(session, '/v3/watch', { create_request: { key, prev_kv: true } }, 2, () =>
        post(session, '/v3/kv/put', put('6')),
      ),
  },
  {
    name: 'members',
    run: async (session) => {
      const { answer } = (await post(session, '/v3/cluster/member/list', {})) as { answer: { members: Member[] } };
      // The servers sort members by ID, which differs between runs.
      return answer.members.sort((a, b) => (a.name < b.name ? -1 : 1));
    },
  },
  since(6, step('alarms', '/v3/maintenance/alarm', {})),
  step('a delete', '/v3/kv/deleterange', { key, prev_kv: true }),
  {
    name: 'another method',
    run: async (session) => {
      const response = await fetch(`http://${session.member(0).endpoint}/v3/kv/range`);
      const answer = await response.text();
      // etcd 3.6 sends these words with status 501.
      return ETCD_MINOR < 6 ? { status: response.status, answer } : answer.includes('Method Not Allowed');
    },
  },
  {
    name: 'invalid JSON',
    run: async (session) => {
      const { status } = (await post(session, '/v3/kv/range', '{"key":')) as { status: number };
      return status;
    },
  },
  {
    name: 'invalid base64',
    run: async (session) => {
      const { status } = (await post(session, '/v3/kv/range', { key: '%%' })) as { status: number };
      return status;
    },
  },
  {
    name: 'an unknown path',
    run: async (session) => {
      const { status } = (await post(session, '/v3/kv/nothing', {})) as { status: number };
      return status;
    },
  },
];

compareSessions('the JSON gateway', steps);
