// Long-lived objects on quiet keys: after outages, compactions, restarts and password changes, each of them has seen the
// latest change or says that it is not current. Those of a client with renewable credentials recover. Neither they
// nor calls that wait send requests in a loop.

import assert from 'node:assert/strict';
import {
  type Client,
  type Keys,
  type OwnedResource,
  type Session,
  type SyncStatus,
  textOf,
  WatchCompactedError,
} from '../../../src/client/index.js';
import type { Activity } from './application.js';
import { changePassword, restartGracefully } from './faults.js';
import { withoutLoops } from './request-loops.js';
import type { Scene } from './scene.js';

const MACHINE = 'bystander';
const TTL_SECONDS = 120;
/** Time for an object to notice a change or a failure. */
const NOTICE_MS = 3_000;
const CALL_TIMEOUT_MS = 4_000;
const RECOVER_MS = 15_000;
const ignore = (): void => {};

interface Followed {
  status(): Pick<SyncStatus, 'state' | 'error'>;
  /** The latest mark that the object has seen. Absent if it sees none. */
  mark?(): string | undefined;
}

/** A process that only holds long-lived objects. */
class Bystander {
  readonly objects = new Map<string, Followed>();
  readonly isRenewable: boolean;
  readonly progressIntervalMs: number;
  readonly client: Client;
  /** How often the plain watch has had to read its key again. */
  reloads = 0;
  readonly #name: string;
  readonly #keys: Keys;
  readonly #apart: Keys;

  constructor(scene: Scene, name: string, isRenewable: boolean) {
    this.#name = name;
    this.isRenewable = isRenewable;
    this.progressIntervalMs = scene.pick([400, 5_000]);
    const credentials = isRenewable ? () => scene.credentials : scene.credentials;
    this.client = scene.cluster.client(MACHINE, {
      environment: withoutLoops(scene, MACHINE),
      watchProgressIntervalMs: this.progressIntervalMs,
      callTimeoutMs: CALL_TIMEOUT_MS,
      ...(scene.hasUsers && { credentials }),
    });
    this.#keys = scene.namespace === '' ? this.client : this.client.namespace(scene.namespace);
    this.#apart = this.#keys.namespace('quiet/');
  }

  async open(): Promise<void> {
    const [keys, name, options] = [this.#keys, this.#name, { onError: ignore }];
    const session = await this.client.lease.session(TTL_SECONDS, { guarded: true });
    const cache = await keys.cache('quiet/', options);
    const list = await keys.registry.watch<string>('quiet-service', options);
    const directory = await keys.ownership.group('quiet-group').directory(options);
    const registration = await keys.registry.register('bystanders', name, 0, { ...options, ttlSeconds: TTL_SECONDS });
    const counter = keys.counter.mergeable('quiet-counter', options);
    const add = (what: string, object: { readonly sync: SyncStatus }, mark?: Followed['mark']): unknown =>
      this.objects.set(`${name} ${what}`, { status: () => object.sync, ...(mark && { mark }) });
    add('session', session);
    add('registration', registration);
    add('counter', counter, () => String(counter.value));
    add('cache', cache, () => textOf(cache.get('quiet/mark')?.value ?? Buffer.of()));
    add('list', list, () => list.instances[0]?.info);
    add('directory', directory, () => directory.lookup('cell')?.name);
    this.#run('watch', (see, onSync) => this.#watch(see, onSync));
    this.#run('observer', async (see, onSync) => {
      for await (const { value } of keys.election.observe('quiet-election', { onSync })) see(textOf(value));
    });
    this.#run('worker', (see, onSync) =>
      keys.queue.open<string>(`${name}-queue`).work(session, ({ value }) => see(value), { onSync }),
    );
    this.#run('consumer', (see, onSync) =>
      keys.outbox.open<string>(`${name}-outbox`).consume(session, ({ value }) => see(value), { onSync }),
    );
    const seen: { job?: string; message?: string } = {};
    const jobs = keys.queue.open(`${name}-jobs`).worker(({ value }) => Object.assign(seen, { job: value }), options);
    const events = keys.outbox
      .open(`${name}-events`)
      .worker(({ value }) => Object.assign(seen, { message: value }), options);
    add('queue worker', jobs, () => seen.job);
    add('outbox worker', events, () => seen.message);
    // One bystander gets the lock and the permit. All other calls wait until the client is closed.
    void Promise.allSettled([
      keys.lock.acquire('quiet-lock', session),
      keys.semaphore.acquire('quiet-permit', 1, session),
      directory.waitFor('no cell'),
      // In a namespace it has its own stream, so the other watches get no progress notifications from it.
      this.#apart.cache('', options).then((other) => other.caughtUp(Number.MAX_SAFE_INTEGER)),
    ]);
  }

  async #watch(see: (mark: string) => void, onSync: (status: SyncStatus) => void): Promise<void> {
    for (; ; this.reloads++) {
      const { kvs, watch } = await this.#keys.snapshotThenWatch('quiet/');
      watch.sync.onChange(onSync);
      for (const { value } of kvs) see(textOf(value));
      try {
        for await (const { events } of watch) see(textOf(events.at(-1)?.kv?.value ?? Buffer.from('progress')));
        return;
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
      }
    }
  }

  /** Starts a call that reports its state. */
  #run(what: string, call: (see: (mark: string) => void, onSync: (status: SyncStatus) => void) => Promise<void>): void {
    let mark: string | undefined;
    let status: ReturnType<Followed['status']> = { state: 'current', error: undefined };
    this.objects.set(`${this.#name} ${what}`, { status: () => status, mark: () => mark });
    const see = (seen: string): void => {
      mark = seen;
    };
    call(see, (changed) => {
      status = changed;
    }).catch(ignore);
  }
}

/** Changes everything that the bystanders follow, and returns a function that undoes what must not last. */
async function setMark(
  scene: Scene,
  keys: Keys,
  session: Session,
  names: readonly string[],
  mark: string,
): Promise<() => Promise<void>> {
  await keys.kv.put('quiet/mark', mark);
  await keys.kv.putJson('quiet-service/one', mark);
  const counter = keys.counter.mergeable('quiet-counter');
  counter.add(1);
  await counter.close();
  for (const name of names) {
    for (const kind of ['queue', 'jobs']) await keys.queue.open(`${name}-${kind}`).enqueue(mark);
    for (const kind of ['outbox', 'events']) await keys.outbox.open(`${name}-${kind}`).add(mark);
  }
  const leadership = await keys.election.campaign('quiet-election', mark, session);
  const group = keys.ownership.group('quiet-group');
  await group.add(['cell']);
  const hold = ({ signal }: OwnedResource) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  const worker = await group.join({ name: mark, session: () => scene.observer.lease.session(60) }, hold);
  return async () => {
    await worker.leave();
    await leadership.resign();
  };
}

export function longLived(scene: Scene): Activity {
  const { cluster } = scene;
  const finish = async (keys: Keys, session: Session): Promise<void> => {
    const names = ['fixed', 'renewable'];
    const all = names.map((name) => new Bystander(scene, name, name === 'renewable'));
    const intervalMs = Math.max(...all.map(({ progressIntervalMs }) => progressIntervalMs));
    await Promise.all(all.map((one) => one.open()));
    let marks = 0;
    /** Makes a change. After `waitMs`, no object may be silently behind, and those of `recovering` must catch up. */
    const check = async (after: string, waitMs: number, recovering: readonly Bystander[]): Promise<void> => {
      scene.enter(`the check after ${after}`);
      const mark = String(++marks);
      const undo = await setMark(scene, keys, session, names, mark);
      await scene.sleep(waitMs);
      const isBehind = (one: Followed): boolean => one.mark !== undefined && one.mark() !== mark;
      for (const [name, one] of all.flatMap(({ objects }) => [...objects])) {
        const { state, error } = one.status();
        assert(state !== 'current' || !isBehind(one), `after ${after}, ${name} is behind and says that it is current`);
        assert(state !== 'stale' || error !== undefined, `${name} is stale without a reason`);
        scene.operations++;
      }
      const isRecovered = (one: Followed): boolean => one.status().state === 'current' && !isBehind(one);
      const lagging = (): string[] =>
        recovering.flatMap(({ objects }) => [...objects].flatMap(([name, one]) => (isRecovered(one) ? [] : name)));
      cluster.network.healAll();
      for (let waitedMs = 0; lagging().length > 0 && waitedMs < RECOVER_MS; waitedMs += 200) await scene.sleep(200);
      assert.deepEqual(lagging(), [], `after ${after}, some objects do not recover`);
      await undo();
    };

    await check('the start', NOTICE_MS, all);
    if (scene.hasFaults) {
      const { revision } = await keys.kv.put('elsewhere', '');
      await scene.sleep(2 * intervalMs + NOTICE_MS);
      await scene.compact(revision);
      const reloads = all.map((one) => one.reloads);
      for (const name of cluster.names) await restartGracefully(scene, name);
      await check('a compaction and restarts', NOTICE_MS, all);
      assert.deepEqual(
        all.map((one) => one.reloads),
        reloads,
        'a quiet watch has not survived a restart',
      );

      await scene.sleep(intervalMs + NOTICE_MS);
      for (const name of cluster.names) cluster.network.cut(MACHINE, name);
      // A watch notices the loss after two progress intervals, and a counter when its request times out.
      await check('a loss of all packets', Math.max(2 * intervalMs, CALL_TIMEOUT_MS) + NOTICE_MS, all);

      if (scene.hasUsers) {
        await changePassword(scene);
        await check(
          'a password change',
          NOTICE_MS,
          all.filter(({ isRenewable }) => isRenewable),
        );
      }
    }
    for (const { client } of all) client.close();
    await scene.sleep(NOTICE_MS);
    for (const [name, one] of all.flatMap(({ objects }) => [...objects]))
      assert.equal(one.status().state, 'closed', `${name} has outlasted its client`);
  };
  return { steps: [], finish };
}
