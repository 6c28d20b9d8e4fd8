// Notices a test runner's fake timers. Members and grpc-js use the global timers, so a test that fakes them would hang
// without a word.

import { startTimer } from '../timer.js';
import type { Timer } from './ports.js';

const CHECK_MS = 50;
const WARNING =
  "an embedded cluster is running with fake timers, so its members and their clients stop whenever those do. Fake only Date, and skip time with the cluster's advanceTime";

const countRealTimers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

function areTimersFake(): boolean {
  const before = countRealTimers();
  const timer = startTimer(CHECK_MS, () => {});
  const isFake = countRealTimers() === before;
  timer.cancel();
  return isFake;
}

/** Emits one process warning if the timers are fake now, or become so before `cancel`. */
export function warnOfFakeTimers(): Timer {
  let timer: ReturnType<typeof startTimer> | undefined;
  const check = (): void => {
    if (areTimersFake()) return process.emitWarning(WARNING, { code: 'HEXKEEP_FAKE_TIMERS' });
    timer = startTimer(CHECK_MS, check);
    timer.unref();
  };
  check();
  return { cancel: () => timer?.cancel() };
}
