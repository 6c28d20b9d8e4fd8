// Sessions, locks, semaphores and elections: exclusion, tokens, guards, and no key left behind.

import assert from 'node:assert/strict';
import {
  type CallOptions,
  Code,
  type Held,
  type HeldLock,
  Leadership,
  type RpcError,
  type Session,
  type StmAttempt,
  textOf,
} from '../../../src/client/index.js';
import type { Activity, Application } from './application.js';
import type { Scene } from './scene.js';

const PERMITS = 2;
/** The name that each kind of holder uses, and how many of that kind may hold it at once. */
const KINDS = {
  writer: { name: 'held-lock', holdersMax: 1 },
  reader: { name: 'held-lock', holdersMax: Number.POSITIVE_INFINITY },
  permit: { name: 'held-semaphore', holdersMax: PERMITS },
  leader: { name: 'held-election', holdersMax: 1 },
};
type Kind = keyof typeof KINDS;

export function sessions(scene: Scene): Activity {
  const use = async (app: Application): Promise<void> => {
    const session = await app.session();
    if (session?.alive !== true) return;
    const { lease } = app.client;
    if (scene.chance(0.8)) {
      const found = await app.call('timeToLive', (options) => lease.timeToLive(session.lease, options));
      assert(!session.alive || found?.value.ttlSeconds !== -1, 'a live session has no lease');
      return;
    }
    await scene.overlapping(2, async () => {
      if ((await app.call('close session', (options) => session.close(options))) === undefined) return;
      const found = await app.call('timeToLive', (options) => lease.timeToLive(session.lease, options));
      assert(!session.alive && (found?.value.ttlSeconds ?? -1) <= 0, 'a closed session still has its lease');
    });
  };
  return { steps: [use] };
}

export function locks(scene: Scene): Activity {
  const { history } = scene;
  const holders = new Map<Held, Kind>();
  const tokens = new Map<Kind, number>();
  /** For each session and name, the uses that are in progress or whose key may not have been removed yet. */
  const uses = new Map<string, number>();

  const acquire = (
    { keys }: Application,
    kind: Kind,
    session: Session,
    options: CallOptions,
  ): Promise<HeldLock | Leadership | undefined> => {
    const [{ name }, method] = [KINDS[kind], scene.pick(['acquire', 'acquire', 'tryAcquire'] as const)];
    if (kind === 'leader') return keys.election.campaign(name, '0', session, options);
    if (kind === 'permit') return keys.semaphore[method](name, PERMITS, session, options);
    return keys.lock[method](name, session, { ...options, shared: kind === 'reader' });
  };

  const admit = (held: Held, kind: Kind): void => {
    if (!held.held) return;
    const { name, holdersMax } = KINDS[kind];
    const others = [...holders].filter(([other, its]) => other.held && KINDS[its].name === name).map(([, its]) => its);
    assert(others.length < holdersMax && others.every((its) => its === kind), `a ${kind} holds beside ${others}`);
    assert(holdersMax > 1 || held.token > (tokens.get(kind) ?? 0), `the token of a ${kind} has not grown`);
    tokens.set(kind, held.token);
    holders.set(held, kind);
  };

  const writeGuarded = async (app: Application, held: Held): Promise<void> => {
    const key = `guarded/${scene.nextId()}`;
    const action = (attempt: StmAttempt): void => attempt.put(key, '');
    const allows = ({ code }: RpcError): boolean => code === Code.failedPrecondition && !held.held;
    const result = await app.call(key, (options) => app.keys.atomically(action, { ...options, guard: held.guard() }), {
      takes: 'signal',
      allows,
    });
    scene.later(() => {
      const [write] = history.of(key);
      if (write === undefined) return assert(result === undefined, `${key} is lost`);
      const end = history
        .of(textOf(held.key))
        .find(({ value, revision }) => value === undefined && revision > held.token);
      assert(end === undefined || write.revision < end.revision, `${key} was written after its lock had ended`);
    });
  };

  const proclaim = async (app: Application, held: Leadership): Promise<void> => {
    const id = scene.nextId();
    const result = await app.call(`proclaim ${id}`, (options) => held.proclaim(String(id), options), {
      allows: () => !held.held,
    });
    if (result === undefined) return;
    const leader = await app.call('leader', (options) => app.keys.election.leader(KINDS.leader.name, options));
    if (leader === undefined || !held.held) return;
    assert(leader.value?.createRevision === held.token, 'the leader is not the one that readers see');
    assert(Number(textOf(leader.value.value)) >= id, `an earlier proclamation has replaced ${id}`);
  };

  const hold = async (app: Application, kind: Kind): Promise<void> => {
    const session = await app.session();
    if (session === undefined) return;
    const place = `${KINDS[kind].name} ${session.lease.toString(16)}`;
    const count = (delta: number): unknown => uses.set(place, (uses.get(place) ?? 0) + delta);
    count(1);
    let isDuplicate = false;
    const allows = ({ code }: RpcError): boolean => {
      isDuplicate = code === Code.failedPrecondition && uses.get(place) !== 1;
      return isDuplicate;
    };
    const result = await app.call(`acquire ${place}`, (options) => acquire(app, kind, session, options), {
      session,
      allows,
    });
    const held = result?.value;
    let hasLeft = result !== undefined || isDuplicate || !scene.hasFaults;
    if (held !== undefined) {
      admit(held, kind);
      const work = scene
        .overlapping(3, () => (held instanceof Leadership ? proclaim(app, held) : writeGuarded(app, held)))
        .catch(scene.report);
      await (scene.chance(0.7) ? work : scene.delay());
      const release = (options: CallOptions): Promise<void> =>
        held instanceof Leadership ? held.resign(options) : held.release(options);
      hasLeft = (await scene.overlapping(2, () => app.call(`release ${place}`, release))).some(Boolean);
      assert(!held.held && held.signal.aborted, 'a released lock is still held');
      holders.delete(held);
      await work;
    }
    // A duplicate call that was refused just now must still see this use.
    await scene.sleep(0);
    if (hasLeft) count(-1);
  };

  const kinds = Array.from({ length: 3 }, () => scene.pick(Object.keys(KINDS) as Kind[]));
  return {
    steps: kinds.map((kind) => (app) => hold(app, kind)),
    finish: ({ kv }) => scene.until(async () => (await kv.prefix('held-')).count === 0),
  };
}
