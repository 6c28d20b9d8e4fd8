// Tests `kvctl service history` against a real member, and against etcd.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client, typed } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';
import { cellKeys } from '../support/service-keys.js';
import { type Outcome, ResidentKvctl, requireKvctl } from './run.js';

const HOUR_MS = 3_600_000;
const HOSTILE = 'é\x1b[2J\n';

/** JSON output leaves out empty fields. */
type Listed = Partial<Record<'time' | 'event' | 'name' | 'id' | 'value' | 'error', string>> & { revision: number };

const shopOf = ({ ownership }: Client) =>
  ownership.group('shop').service({
    state: { items: typed<number>() },
    stored: { notes: typed<string>() },
    methods: {
      add({ items, notes }, count: number): number {
        items.put('a/1', count);
        notes.put('last', 'added');
        return count;
      },
      clear: ({ items }) => void items.delete('a/1'),
      remind({ timers }, ms: number): void {
        timers.set('reminder', ms, this.clear);
      },
      hourly({ timers }): void {
        timers.set('hourly', { everyMs: HOUR_MS }, this.add, 3);
      },
      forget: ({ timers }) => void timers.cancel('reminder'),
      decline(): void {
        throw Object.assign(new RangeError(HOSTILE), { code: 'NO' });
      },
    },
  });

describe.each(['hexkeep', 'etcd'] as const)('on %s', (kind) => {
  const hasTimes = kind === 'hexkeep';
  let cluster: Cluster;
  let resident: ResidentKvctl;
  let client: Client;
  let shop: ReturnType<typeof shopOf>;

  const kvctl = (line: string): Promise<Outcome> =>
    resident.run(`service history shop ${line}`.split(' '), { env: { KVCTL_ENDPOINTS: cluster.endpoints[0] ?? '' } });
  const events = async (line: string): Promise<Listed[]> =>
    JSON.parse(Buffer.from((await kvctl(`${line} -w json`)).stdout, 'latin1').toString()).events;
  const story = async (line: string): Promise<string[]> =>
    (await events(line)).map(({ event, name = '', value = '', error }) => `${event} ${name} ${error ?? value}`.trim());

  beforeAll(async () => {
    requireKvctl();
    resident = new ResidentKvctl();
    cluster = await Cluster.start({ kind, size: 1 });
    client = new Client({ endpoints: cluster.endpoints });
    shop = shopOf(client);
    await shop.serve({ onError: () => {}, session: () => client.lease.session(600) });
  });

  afterAll(async () => {
    client.close();
    resident.close();
    await cluster.close();
  });

  test('lists calls, changes and failures in their order, and none of a neighbour in the lane', async () => {
    const neighbour = Array.from({ length: 2_000 }, (_, i) => `north${i}`).find(
      (one) => laneOf(one) === laneOf('north'),
    );
    const beganMs = Date.now();
    const cell = shop.at('north');
    await cell.add(5, { id: 'first' });
    await shop.at(neighbour as string).add(9);
    await cell.remind(HOUR_MS);
    await cell.remind(2 * HOUR_MS);
    await cell.forget();
    await expect(cell.decline()).rejects.toThrow();
    await cell.remind(0);
    await until('the timer', async () => (await shop.collections('north').items.get('a/1')) === undefined);
    expect(await story('north')).toEqual([
      ...['call add 5', 'put items 5', 'put notes "added"', 'result add 5'],
      ...[`call remind ${HOUR_MS}`, 'timer set clear', 'result remind'],
      ...[`call remind ${2 * HOUR_MS}`, `timer ${hasTimes ? 'postponed' : 'set again'} clear`, 'result remind'],
      ...['call forget', `timer ${hasTimes ? 'cancelled' : 'ended'} clear`, 'result forget'],
      ...['call decline', `error decline RangeError (NO): ${HOSTILE}`.trim()],
      ...['call remind 0', 'timer set clear', 'result remind', 'timer ended clear', 'delete items'],
    ]);
    const all = await events('north');
    expect(all.slice(0, 2).map(({ id }) => id)).toEqual(['first', 'a/1']);
    const times = all.map(({ time = '' }) => time);
    expect(times).toEqual(times.toSorted());
    for (const time of times) expect(hasTimes ? Date.parse(time) >= beganMs : time === '').toBe(true);

    const { stdout, stderr, code } = await kvctl('north');
    expect([code, stdout.includes('\x1b'), stdout.trimEnd().split('\n').length]).toEqual([0, false, all.length + 1]);
    expect(stderr).toEqual(hasTimes ? '' : expect.stringContaining('does not record times'));
    expect(await story('north --limit=2')).toEqual(['timer ended clear', 'delete items']);
    expect((await kvctl('north --limit=2')).stderr).toContain(`the ${all.length - 2} oldest events`);
    expect(await story(`north --since=${all.at(-1)?.revision}`)).toEqual(['timer ended clear', 'delete items']);
  });

  test('follows sends to their retries and dead letters', async () => {
    await shop.send('south').add(1);
    await shop.at('south').forget();
    await shop.send('south').decline(undefined, { id: 'd' });
    const keys = cellKeys('shop', 'south');
    await until('the failure', async () => (await client.kv.get(`${keys.retries}decline/d`)) !== undefined);
    const listed = await story('south');
    const sends = listed.filter((line) => !line.endsWith('forget'));
    expect(sends.slice(0, 6)).toEqual([
      ...['send add 1', 'send ended add 1', 'put items 1', 'put notes "added"'],
      ...['send decline', expect.stringMatching(/^send failed decline é.*\[NO\]$/s)],
    ]);

    await client.kv.put(`${cellKeys('shop', 'west').sends}0/add`, 'no JSON');
    await until('the dead letter', async () => (await shop.discardAll('west')) === 1);
    expect((await events('west')).map(({ event, value }) => [event, value])).toEqual([
      ['send', 'no JSON'],
      ['dead letter', 'no JSON'],
      ['dead letter removed', undefined],
    ]);
  });

  test('shows a tick, and the deletion of a cell without its values or the expiry of its mark', async () => {
    const keys = cellKeys('shop', 'east');
    await shop.at('east').hourly();
    await shop.runNow('east', 'timers/hourly');
    await until('the tick', async () => (await shop.collections('east').items.get('a/1')) === 3);
    await shop.deleteCell('east');
    await client.lease.revoke((await client.kv.get(keys.state))?.lease ?? 0n);
    const changes = ['put items 3', 'put notes "added"'];
    expect(await story('east')).toEqual([
      ...['call hourly', 'timer set add 3', 'result hourly', `timer ${hasTimes ? 'replaced' : 'set again'} add 3`],
      ...(hasTimes ? ['timer ran add 3', ...changes] : ['timer set again add 3', ...changes]),
      'timer removed add 3',
      'cell deleted',
    ]);
  });

  test('takes a time only where the server records times, and no future revision', async () => {
    expect(await kvctl('unused --since=1h')).toMatchObject(
      hasTimes ? { code: 0, stdout: 'No events.\n' } : { code: 1, stderr: expect.stringContaining('give --since a') },
    );
    expect(await kvctl('north --since=99999999')).toMatchObject({ code: 1, stderr: expect.stringContaining('future') });
  });

  test('does not read the revision of a compaction, whose events lack the former values', async () => {
    await shop.at('edge').remind(HOUR_MS);
    await shop.at('edge').remind(2 * HOUR_MS);
    const revision = (await events('edge')).at(-1)?.revision ?? 0;
    await client.kv.compact(revision);
    const stderr = expect.stringContaining(`the history up to revision ${revision}`);
    expect(await kvctl(`edge --since=${revision}`)).toMatchObject({ code: 1, stderr });
    expect(await story(`edge --since=${revision}`)).toEqual([]);
  });

  test('says when a compaction has cut the span, and lists the rest', async () => {
    await shop.at('old').add(1);
    await client.kv.compact((await client.kv.put('other', '')).revision);
    await shop.at('old').clear();
    expect(await story('old')).toEqual(['call clear', 'delete items', 'result clear']);
    const stderr = expect.stringMatching(/incomplete: the history up to revision \d+.* is compacted/);
    expect(await kvctl('old')).toMatchObject({ code: 0, stderr });
    expect(await kvctl('old --since=1')).toMatchObject({ code: 1, stderr });
  });
});
