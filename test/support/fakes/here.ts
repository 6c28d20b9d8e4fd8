// Completes a fake group handle whose replica stays on this node permanently.

import { IDLE_GROUP } from '../../../jepsen-lite/sim/idle-parts.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import { ReplicaReader } from '../../../src/multiraft/remote/replica-reader.js';

export function here(
  group: Omit<GroupHandle, 'isHere' | 'reader' | 'onMoved' | 'storedTerm' | keyof typeof IDLE_GROUP>,
): GroupHandle {
  const whole = group as { -readonly [K in keyof GroupHandle]: GroupHandle[K] };
  whole.isHere = true;
  whole.onMoved = () => {};
  whole.reader = new ReplicaReader(whole);
  Object.defineProperty(whole, 'storedTerm', { get: () => whole.leadership.term, configurable: true });
  return Object.assign(whole, IDLE_GROUP);
}
