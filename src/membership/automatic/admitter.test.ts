import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { JoinCandidate } from '../../../proto/gen/peer.js';
import type { Absences } from './absences.js';
import { Admitter } from './admitter.js';
import type { MemberContext } from './member-context.js';

const CANDIDATE = { ...JoinCandidate.empty(), memberId: 4n, peerUrls: ['https://n4:2380'] };
/** The candidate is silent, so the step after the check of its certificate fails with this reason. */
const NEXT_STEP = 'does not reach this node';

it.each([
  { hasLogin: true, admitsClients: true, tokens: [], reason: 'share a CA' },
  { hasLogin: true, admitsClients: true, tokens: ['token'], reason: NEXT_STEP },
  { hasLogin: true, admitsClients: false, tokens: [], reason: NEXT_STEP },
  { hasLogin: false, admitsClients: true, tokens: [], reason: NEXT_STEP },
])('a node that may be a client cannot join a cluster with a login: %j', async (given) => {
  const store = { users: { enabled: given.hasLogin }, placement: {} };
  const context = {
    router: { system: { leadership: { ready: true, term: 1 }, readIndex: async () => 0, store } },
    channel: { requestAt: async () => 'silent' },
    settings: { tokens: () => given.tokens },
    runtime: { network: { admitsClients: given.admitsClients } },
  };
  const admitter = new Admitter(context as unknown as MemberContext, {} as Absences, (error) => {
    throw error;
  });
  admitter.consider(CANDIDATE);
  await setImmediate();
  expect(admitter.consider(CANDIDATE)).toContain(given.reason);
});
