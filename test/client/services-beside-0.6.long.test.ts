// A service is upgraded from the real library of 0.6.0, whose callers keep running and whose workers try to return.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, Code, type Session, typed } from '../../src/client/index.js';
import { startCluster } from '../../src/node/embedded.js';
import { connect, Fixture } from '../formats/fixture.js';
import { THIS_RELEASE } from '../formats/release.js';
import { continueDiary, SERVICES_MEMBER } from '../formats/services.js';
import { releaseOf } from '../formats/writer/earlier-release.js';
import { clientOf, hasRelease, RELEASE_0_6 } from '../support/harness/release.js';
import { LONG_WAIT, until } from '../support/harness/wait.js';

const REUSED = { code: Code.invalidArgument, message: expect.stringContaining('with another input') };
const MOVED = { name: 'InvalidValueError', message: expect.stringContaining('upgrade this program') };
const FENCED = { code: Code.failedPrecondition, message: expect.stringContaining('upgrade this program') };
const PATIENT = { timeoutMs: 120_000 };

type Release = 'old' | 'new';

const bankOf = (client: Client, name: string) =>
  client.ownership.group(name).service({
    state: { log: typed<number[]>() },
    stored: { receipts: typed<number>() },
    methods: {
      pay({ log }, cents: number) {
        if (cents < 0) throw new Error('declined');
        log.put('all', [...(log.get('all') ?? []), cents]);
        return cents;
      },
    },
    queries: {
      paid: ({ log }) => log.get('all') ?? [],
      logs: ({ log }) => [...log.values()],
      receipt: ({ receipts }, id: string) => receipts.get(id),
    },
  });

describe.runIf(hasRelease(RELEASE_0_6))('beside 0.6.0', () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  let clients: Record<Release, Client>;
  const banksOf = (name: string) => [bankOf(clients.old, name), bankOf(clients.new, name)] as const;

  /** The worker fails after the migration, when it asks for its session. */
  const migrateWithoutServing = (name: string): Promise<void> =>
    expect(bankOf(clients.new, name).serve({ session: () => Promise.reject(new Error('no session')) })).rejects.toThrow(
      'no session',
    );

  beforeAll(async () => {
    const OldClient = await clientOf(RELEASE_0_6);
    cluster = await startCluster({ nodes: 1 });
    const { endpoints } = cluster;
    clients = { old: new OldClient({ endpoints }), new: new Client({ endpoints }) };
  });

  afterAll(async () => {
    for (const client of Object.values(clients)) client.close();
    await cluster.close();
  });

  it('an ID takes effect once, whichever release uses and repeats it', async () => {
    const [old, bank] = banksOf('ids');
    const oldWorker = await old.serve();
    await old.at('a').pay(1, { id: 'called', ...PATIENT });
    await oldWorker.close();
    await old.send('a').pay(2, { id: 'sent' });
    const waiting = old.at('a').pay(3, { id: 'waiting', ...PATIENT });
    await until('the call waits', () => clients.new.kv.get('ids/a/owner/calls/pay/waiting'));

    await using _ = await bank.serve();
    expect(await waiting).toBe(3);
    await bank.send('a').pay(2, { id: 'sent' });
    await expect(bank.send('a').pay(9, { id: 'sent' })).rejects.toMatchObject(REUSED);
    expect(await bank.at('a').pay(1, { id: 'called', ...PATIENT })).toBe(1);
    expect(await bank.at('a').pay(3, { id: 'waiting', ...PATIENT })).toBe(3);
    await bank.at('a').pay(4, { id: 'new', ...PATIENT });

    expect(await old.at('a').pay(1, { id: 'called' })).toBe(1);
    expect(await old.at('a').pay(4, { id: 'new', ...PATIENT })).toBe(4);
    await old.send('a').pay(2, { id: 'sent' });
    await old.send('a').pay(5);
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual([1, 2, 3, 4, 5]);
  });

  it('an old caller that repeats a moved call while no worker runs gets its result', async () => {
    const [old, bank] = banksOf('repeated');
    const worker = await bank.serve();
    expect(await old.at('a').pay(1, { id: 'once', ...PATIENT })).toBe(1);
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual([1]);
    await worker.close();
    expect(await old.at('a').pay(1, { id: 'once' })).toBe(1);
  });

  it('an old send with the ID of a moved call runs if that call fails, and not if it succeeds', async () => {
    const [old, bank] = banksOf('resent');
    const calls = Promise.allSettled([-1, 2].map((cents) => old.at('a').pay(cents, { id: `${cents}`, ...PATIENT })));
    await until('the calls wait', async () => (await clients.new.kv.prefix('resent/a/owner/calls/')).count === 2);
    await migrateWithoutServing('resent');
    await old.send('a').pay(1, { id: '-1' });
    await old.send('a').pay(2, { id: '2' });
    await using _ = await bank.serve();
    expect(await calls).toMatchObject([{ reason: { message: 'declined' } }, { value: 2 }]);
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual([2, 1]);

    await expect(old.at('a').pay(-1, { id: 'later', ...PATIENT })).rejects.toThrow('declined');
    await old.send('a').pay(3, { id: 'later' });
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual([2, 1, 3]);
  });

  it('an old call that is withdrawn after its move has no effect', async () => {
    const [old, bank] = banksOf('withdrawn');
    const cancelling = new AbortController();
    const call = old.at('a').pay(1, { id: 'x', signal: cancelling.signal, ...PATIENT });
    await until('the call waits', () => clients.new.kv.get('withdrawn/a/owner/calls/pay/x'));
    await migrateWithoutServing('withdrawn');
    cancelling.abort();
    await expect(call).rejects.toMatchObject({ code: Code.canceled, message: expect.stringContaining('no effect') });
    await using _ = await bank.serve();
    await bank.at('a').pay(2, PATIENT);
    expect(await bank.at('a').paid()).toEqual([2]);
  });

  it('the queries and collections of an old program throw at the values that have moved', async () => {
    const [old, bank] = banksOf('readers');
    const oldWorker = await old.serve();
    await old.at('a').pay(1, PATIENT);
    await oldWorker.close();
    const { log, receipts } = old.collections('a');
    await receipts.put('first', 1);
    using cache = await log.cache({ onError: () => {} });
    const following = log.follow('all');
    expect((await following.next()).value).toEqual([1]);

    await using _ = await bank.serve();
    const reads = [
      old.at('a').paid(),
      old.at('a').logs(),
      old.at('a').receipt('first'),
      log.get('all'),
      Array.fromAsync(receipts.scan()),
      following.next(),
      clients.old.atomically(async (tx) => log.in(tx).put('all', [...((await log.in(tx).get('all')) ?? []), 2])),
    ];
    for (const [i, one] of (await Promise.allSettled(reads)).entries())
      expect(one, `read ${i}`).toMatchObject({ reason: MOVED });
    await expect
      .poll(async () => Promise.try(() => cache.get('all')).catch((error: unknown) => error), LONG_WAIT)
      .toMatchObject(MOVED);
    expect([await bank.at('a').paid(), await bank.at('a').receipt('first')]).toEqual([[1], 1]);
  });

  it('a new caller does not take a group for empty in which an old worker starts later', async () => {
    const [old, bank] = banksOf('late');
    expect(await bank.at('a').paid()).toEqual([]);
    await using _ = await old.serve();
    await old.at('a').pay(1, PATIENT);
    await expect(bank.at('a').paid(undefined, { timeoutMs: 2_000 })).rejects.toThrow('keys or workers of 0.6.0');
  });

  it('the sends of an old caller keep their order throughout the upgrade', async () => {
    const [old, bank] = banksOf('order');
    const amounts = Array.from({ length: 300 }, (_, i) => i);
    const oldWorker = await old.serve();
    let serving: ReturnType<typeof bank.serve> | undefined;
    for (const cents of amounts) {
      await old.send('a').pay(cents);
      if (cents === 50) await oldWorker.close();
      if (cents === 100) serving = bank.serve();
    }
    await using _ = await serving;
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual(amounts);
  });

  it('no worker starts beside one of the other release, and no old one afterwards', async () => {
    const [old, bank] = banksOf('workers');
    const oldWorker = await old.serve();
    await old.at('a').pay(1, PATIENT);
    await expect(bank.serve()).rejects.toThrow('has release 0.6.0 or earlier');
    await oldWorker.close();
    const worker = await bank.serve();
    await expect(old.serve()).rejects.toMatchObject(FENCED);
    await worker.close();
    await expect(old.serve()).rejects.toMatchObject(FENCED);
  });

  it('an old worker that renews its session after the upgrade gets no cell', async () => {
    const [old, bank] = banksOf('returning');
    const upgraded = Promise.withResolvers<void>();
    let session: Session | undefined;
    const openSession = async (): Promise<Session> => {
      if (session !== undefined) await upgraded.promise;
      session = await clients.old.lease.session();
      return session;
    };
    const oldWorker = await old.serve({ name: 'old', session: openSession, onError: () => {} });
    await old.at('a').pay(1, PATIENT);
    await session?.close();
    await (await bank.serve()).close();
    upgraded.resolve();
    const group = clients.new.ownership.group('returning');
    await until('the old worker has joined', async () => (await group.workers()).length === 1);
    await old.send('a').pay(2);
    await expect(old.at('b').pay(0, { timeoutMs: 1_000 })).rejects.toThrow('the cell has no owner');

    await using _ = await bank.serve();
    await expect.poll(() => bank.at('a').paid(), LONG_WAIT).toEqual([1, 2]);
    expect(oldWorker.owned).toEqual([]);
    await oldWorker.close();
  });

  it('a snapshot from before the upgrade brings the service back to 0.6.0', async () => {
    await using fixture = Fixture.unpack('services-0.6.0');
    const members = await fixture.start(THIS_RELEASE, [SERVICES_MEMBER]);
    await fixture.kvctl(THIS_RELEASE, `--endpoints=${members[0]?.endpoint}`, 'snapshot', 'save', 'before.db');
    using upgraded = connect(THIS_RELEASE, members);
    const results = await continueDiary(THIS_RELEASE, upgraded);
    await fixture.kill();

    await fixture.restore(THIS_RELEASE, 'restored', 'snapshot', 'restore', 'before.db');
    const old = await releaseOf(RELEASE_0_6);
    using client = connect(old, await fixture.start(THIS_RELEASE, ['restored']));
    expect(await continueDiary(old, client)).toEqual(results);
  });
});
