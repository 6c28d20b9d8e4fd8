// Finds the functions that allocate buffers. V8's heap profiler sees only the small objects that point to them.

import { type FunctionCount, isServer } from './reading.js';

/** A prime, so that the samples do not keep hitting the same allocation of a repeating sequence. */
const INTERVAL_BYTES = 65_521;

let samples: FunctionCount[] = [];
let unsampledBytes = 0;

function serverCaller(): NodeJS.CallSite | undefined {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_, sites) => sites;
  const sites = new Error().stack as unknown as NodeJS.CallSite[];
  Error.prepareStackTrace = prepareStackTrace;
  return sites.find((site) => isServer(site.getFileName() ?? ''));
}

function allocated<T extends Uint8Array>(buffer: T): T {
  unsampledBytes += buffer.length;
  if (unsampledBytes < INTERVAL_BYTES) return buffer;
  const count = unsampledBytes - (unsampledBytes % INTERVAL_BYTES);
  unsampledBytes -= count;
  const site = serverCaller();
  if (site !== undefined) {
    const position = { line: (site.getLineNumber() ?? 1) - 1 };
    samples.push({ url: site.getFileName() ?? '', name: site.getFunctionName() ?? '', position, count });
  }
  return buffer;
}

/** Wraps Buffer's allocating functions; `concat` calls `allocUnsafe`. Rest parameters would allocate, so there are none. */
export function sampleBuffers(): void {
  const { alloc, allocUnsafe, allocUnsafeSlow } = Buffer;
  const from = Buffer.from as (source: unknown, second: unknown, third: unknown) => Buffer;
  Buffer.alloc = (size, fill, encoding) => allocated(alloc(size, fill, encoding));
  Buffer.allocUnsafe = (size) => allocated(allocUnsafe(size));
  Buffer.allocUnsafeSlow = (size) => allocated(allocUnsafeSlow(size));
  Buffer.from = ((source: unknown, second: unknown, third: unknown): Buffer => {
    const buffer = from(source, second, third);
    const isView = source instanceof ArrayBuffer;
    return isView ? buffer : allocated(buffer);
  }) as typeof Buffer.from;
}

/** Returns the samples since the previous call. */
export function takeBufferSamples(): FunctionCount[] {
  const taken = samples;
  samples = [];
  unsampledBytes = 0;
  return taken;
}
