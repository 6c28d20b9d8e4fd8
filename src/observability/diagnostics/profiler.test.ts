import { expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { createLogger } from '../../runtime/logging/logger.js';
import type { ProcessInspector } from '../../runtime/ports.js';
import { realTimers } from '../../runtime/real.js';
import { PROFILE_MS_MAX, Profiler } from './profiler.js';

const PROFILE = Buffer.from('profile');
const profilerWith = (profileCpu: ProcessInspector['profileCpu'] = (until) => until.then(() => PROFILE)): Profiler =>
  new Profiler({ residentBytes: () => 0, profileCpu }, { timers: realTimers, logger: createLogger('silent', 2) });
const neverCancelled = (): void => {};

it('records one profile at a time, and a cancellation ends it', async () => {
  const profiler = profilerWith();
  let cancel = (): void => {};
  const first = profiler.profile(PROFILE_MS_MAX, (stop) => {
    cancel = stop;
  });
  await expect(profiler.profile(1, neverCancelled)).rejects.toSatisfy(errors.profileRunning.is);
  cancel();
  await first;
  expect(await profiler.profile(1, neverCancelled)).toBe(PROFILE);
});

it('ends the profile when the member stops', async () => {
  const profiler = profilerWith();
  const running = profiler.profile(PROFILE_MS_MAX, neverCancelled);
  profiler.close();
  expect(await running).toBe(PROFILE);
});

it('refuses a long profile', async () => {
  await expect(profilerWith().profile(PROFILE_MS_MAX + 1, neverCancelled)).rejects.toThrow('at most 60 s');
});

it('is free again after a failure', async () => {
  const profiler = profilerWith(() => Promise.reject(new Error('no inspector')));
  for (let i = 0; i < 2; i++) await expect(profiler.profile(1, neverCancelled)).rejects.toThrow('no inspector');
});
