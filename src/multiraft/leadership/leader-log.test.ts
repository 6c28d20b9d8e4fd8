import { expect, it } from 'vitest';
import { NO_NODE } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';
import type { Leadership } from '../group-handle.js';
import { logLeaders } from './leader-log.js';

it('logs each lost and each elected leader once', () => {
  const lines: unknown[] = [];
  const quiet = (): void => {};
  const logger: Logger = {
    debug: quiet,
    info: (fields, message) => void lines.push([message, fields]),
    warn: quiet,
    error: quiet,
    child: () => logger,
  };
  let notify: (leadership: Leadership) => void = quiet;
  const onLeadership = (fn: typeof notify): void => {
    notify = fn;
  };
  logLeaders({ id: 1, onLeadership }, logger);
  const follower = { isLeader: false, ready: false };
  notify({ ...follower, term: 1, leader: NO_NODE });
  notify({ ...follower, term: 1, leader: 0xan });
  notify({ ...follower, term: 1, leader: 0xan, ready: true });
  notify({ ...follower, term: 2, leader: NO_NODE });
  notify({ ...follower, term: 3, leader: 0xbn });
  expect(lines).toEqual([
    ['elected a leader', { group: 1, term: 1, leader: 'a' }],
    ['lost the leader', { group: 1, term: 2, leader: 'a' }],
    ['elected a leader', { group: 1, term: 3, leader: 'b' }],
  ]);
});
