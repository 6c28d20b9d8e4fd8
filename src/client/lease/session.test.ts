import { describe, expect, it } from 'vitest';
import { clientErrors } from '../../errors.js';
import type { Connection } from '../connection/connection.js';
import type { KeepAlives } from './keep-alive.js';
import { Session } from './session.js';

/** Creates a session with a manual clock. Its timer fires only when the test calls `fire`, so it can be late. */
function setup(ttlSeconds = 2, isAdopted = false, isGuarded = false, failures = 0) {
  let revoked = 0;
  let nowMs = 1_000;
  let due: (() => void) | undefined;
  const busy = { isRenewing: false, deferred: [] as (() => void)[] };
  const environment = {
    defer: (fn: () => void) => busy.deferred.push(fn),
    nowMs: () => nowMs,
    random: () => 0,
    after: (_: number, fn: () => void) => {
      due = fn;
      return { cancel: () => {} };
    },
  };
  const unary = async (): Promise<void> => {
    if (revoked++ < failures) throw clientErrors.streamEnded();
  };
  const connection = { environment, unary } as unknown as Connection;
  const keepAlives = {
    add: () => {},
    remove: () => {},
    hasRenewalInFlight: () => busy.isRenewing,
  } as unknown as KeepAlives;
  const session = new Session(
    connection,
    keepAlives,
    { id: 7n, ttlSeconds, graceMs: 500, isAdopted, isGuarded },
    nowMs,
    () => {},
  );
  return {
    session,
    busy,
    at: (ms: number) => {
      nowMs = ms;
    },
    fire: () => due?.(),
    revoked: () => revoked,
  };
}

describe('a session', () => {
  it('lives for its TTL from when the renewal was sent, minus a margin', () => {
    const { session, at } = setup();
    at(1_500);
    session.renewed(1_400, 2);
    at(3_299);
    expect(session.alive).toBe(true);
    at(3_301);
    expect(session.alive).toBe(false);
  });

  it('stays expired even if a renewal succeeds before the expiry timer fires', () => {
    const { session, at } = setup();
    at(2_950);
    expect(session.alive).toBe(false);
    session.renewed(2_900, 2);
    expect(session.alive).toBe(false);
    expect(session.signal.aborted).toBe(true);
  });

  it.each([true, false])('reads its input once before a late timer ends it; a response is there: %s', (hasResponse) => {
    const { session, at, fire, busy } = setup();
    busy.isRenewing = true;
    at(3_200);
    fire();
    if (hasResponse) session.renewed(2_700, 2);
    for (const fn of busy.deferred) fn();
    expect([session.signal.aborted, session.alive]).toEqual([!hasResponse, hasResponse]);
  });

  it('aborts its signal when the expiry timer fires', () => {
    const { session, at, fire } = setup();
    at(2_901);
    fire();
    expect(session.signal.reason).toMatchObject({ message: 'the lease could not be renewed in time' });
  });

  it('uses the newest renewal when responses arrive out of order', () => {
    const { session, at } = setup();
    at(1_600);
    session.renewed(1_500, 2);
    session.renewed(1_200, 2);
    at(3_399);
    expect(session.alive).toBe(true);
  });

  it('revokes a lease that it could not renew, unless it adopted the lease', () => {
    const [own, shared] = [setup(), setup(2, true)];
    for (const { at, fire } of [own, shared]) {
      at(2_901);
      fire();
    }
    expect([own.revoked(), shared.revoked()]).toEqual([1, 0]);
  });

  it('repeats that revocation during an outage', async () => {
    const { at, fire, revoked } = setup(2, false, false, 1);
    at(2_901);
    for (const expected of [1, 2, 2]) {
      fire();
      await new Promise((resolve) => setImmediate(resolve));
      expect(revoked()).toBe(expected);
    }
  });

  it('with guarded writes ends only when the server reports the lease as gone', () => {
    const { session, at, revoked } = setup(2, false, true);
    session.disconnected();
    at(60_000);
    session.renewed(59_000, 2);
    expect([session.alive, revoked()]).toEqual([true, 0]);
    session.gone();
    expect([session.alive, session.signal.aborted]).toEqual([false, true]);
  });

  it('expires immediately if the grant arrives after the TTL', () => {
    const { session } = setup(0);
    expect(session.signal.aborted).toBe(true);
  });
});
