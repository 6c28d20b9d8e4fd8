// Asks V8 which functions have run, and which have allocated on its heap.

import { type HeapProfiler, type Profiler, type Runtime, Session } from 'node:inspector';
import { type FunctionCount, isProbe, isServer } from './reading.js';

const SAMPLING = {
  samplingInterval: 8_192,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

/** Create it before the server loads, because V8 counts blocks only in functions that it compiles afterwards. */
export class FunctionProfiler {
  readonly #session = new Session();

  constructor() {
    this.#session.connect();
    this.#post('Profiler.enable');
    this.#post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  }

  /** Returns the executed blocks since the previous call. */
  takeBlocks(): FunctionCount[] {
    const { result } = this.#post<Profiler.TakePreciseCoverageReturnType>('Profiler.takePreciseCoverage');
    return result
      .filter(({ url }) => !isProbe(url))
      .flatMap(({ url, functions }) =>
        functions.map(({ functionName: name, ranges }) => ({
          url,
          name,
          position: { offset: ranges[0]?.startOffset ?? 0 },
          count: ranges.reduce((sum, { count }) => sum + count, 0),
        })),
      )
      .filter(({ count }) => count > 0);
  }

  startHeapSamples(): void {
    this.#post('HeapProfiler.startSampling', SAMPLING);
  }

  stopHeapSamples(): FunctionCount[] {
    const { profile } = this.#post<HeapProfiler.StopSamplingReturnType>('HeapProfiler.stopSampling');
    const found: FunctionCount[] = [];
    const visit = (node: HeapProfiler.SamplingHeapProfileNode, caller: Runtime.CallFrame): void => {
      const frame = isServer(node.callFrame.url) ? node.callFrame : caller;
      const { url, functionName: name, lineNumber: line } = frame;
      if (node.selfSize > 0) found.push({ url, name, position: { line }, count: node.selfSize });
      for (const child of node.children) visit(child, frame);
    };
    visit(profile.head, profile.head.callFrame);
    return found;
  }

  /** A session in the same thread responds synchronously. */
  #post<Result>(method: string, parameters: object = {}): Result {
    let outcome: { error: Error | null; result: unknown } | undefined;
    this.#session.post(method, parameters, (error, result) => {
      outcome = { error, result };
    });
    if (outcome?.error !== null) throw new Error(`${method} failed`, { cause: outcome?.error });
    return outcome.result as Result;
  }
}
