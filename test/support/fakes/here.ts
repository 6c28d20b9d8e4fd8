// Completes a fake group handle whose replica stays on this node permanently.

import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import { ReplicaReader } from '../../../src/multiraft/remote/replica-reader.js';

export function here(group: Omit<GroupHandle, 'isHere' | 'reader' | 'onMoved'>): GroupHandle {
  const whole = group as { -readonly [K in keyof GroupHandle]: GroupHandle[K] };
  whole.isHere = true;
  whole.onMoved = () => {};
  whole.reader = new ReplicaReader(whole);
  return whole;
}
