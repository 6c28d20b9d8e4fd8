// The memory use and the CPU profile of this process.

import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { ProcessInspector } from './ports.js';

/** V8's default is 1 ms. A longer interval costs a busy member less and keeps a one-minute profile small. */
const SAMPLING_INTERVAL_MICROS = 2_000;

export const realInspector: ProcessInspector = {
  residentBytes: () => process.memoryUsage.rss(),

  async profileCpu(until) {
    // A session inside the process opens no debugging port.
    const { Session } = await import('node:inspector/promises');
    const session = new Session();
    session.connect();
    try {
      await session.post('Profiler.enable');
      await session.post('Profiler.setSamplingInterval', { interval: SAMPLING_INTERVAL_MICROS });
      await session.post('Profiler.start');
      await until;
      const { profile } = await session.post('Profiler.stop');
      return await promisify(gzip)(JSON.stringify(profile));
    } finally {
      session.disconnect();
    }
  },
};
