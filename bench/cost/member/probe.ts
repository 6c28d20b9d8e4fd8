// Loaded into a member with `--import`. It removes the sources of variation, and counts the member's work.

import { readFileSync, writeFileSync } from 'node:fs';
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';
import { sampleBuffers, takeBufferSamples } from './buffer-samples.js';
import { controlClock } from './clock.js';
import { replaceLimits } from './limits.js';
import { fixMemberIds } from './member-ids.js';
import { FunctionProfiler } from './profiler.js';
import { LIMITS_VARIABLE, READING_FILE_VARIABLE, READING_SIGNAL, type Reading, STOP_CLOCK_SIGNAL } from './reading.js';

interface Bytes {
  heap: number;
  buffers: number;
  io: number;
}

function currentBytes(): Bytes {
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  const [, read, written] = /rchar: (\d+)\nwchar: (\d+)/.exec(readFileSync('/proc/self/io', 'latin1')) ?? [];
  return { heap, buffers, io: Number(read) + Number(written) };
}

/** Returns a function that gives the bytes since. Allocated bytes are the growth plus what collections have freed. */
function countBytes(): () => Bytes {
  const collections = new GCProfiler();
  collections.start();
  const before = currentBytes();
  return () => {
    const after = currentBytes();
    const bytes = { heap: after.heap - before.heap, buffers: after.buffers - before.buffers, io: after.io - before.io };
    for (const { beforeGC, afterGC } of collections.stop().statistics) {
      bytes.heap += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
      bytes.buffers += beforeGC.heapStatistics.externalMemory - afterGC.heapStatistics.externalMemory;
    }
    return bytes;
  };
}

/** Starts to count, and returns a function that ends it. The byte counts leave out the work of both. */
function startReading(profiler: FunctionProfiler): () => Reading {
  profiler.takeBlocks();
  takeBufferSamples();
  profiler.startHeapSamples();
  const bytesSince = countBytes();
  return () => {
    const { heap, buffers, io } = bytesSince();
    const heapSamples = profiler.stopHeapSamples();
    const blocks = profiler.takeBlocks();
    return {
      blocks: { total: blocks.reduce((sum, { count }) => sum + count, 0), functions: blocks },
      heap: { total: heap, functions: heapSamples },
      buffers: { total: buffers, functions: takeBufferSamples() },
      io: { total: io, functions: [] },
    };
  };
}

function countBetweenSignals(file: string): void {
  const profiler = new FunctionProfiler();
  sampleBuffers();
  let endReading: (() => Reading) | undefined;
  process.on(READING_SIGNAL, () => {
    if (endReading === undefined) endReading = startReading(profiler);
    else {
      writeFileSync(file, JSON.stringify(endReading()));
      endReading = undefined;
    }
  });
}

if (isMainThread) {
  fixMemberIds();
  const limits = process.env[LIMITS_VARIABLE];
  if (limits !== undefined) replaceLimits(JSON.parse(limits));
  process.on(STOP_CLOCK_SIGNAL, controlClock());
  const file = process.env[READING_FILE_VARIABLE];
  if (file !== undefined) countBetweenSignals(file);
}
