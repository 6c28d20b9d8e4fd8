// How V8 runs a server, where its own figures suit pages of the web.

import { setFlagsFromString } from 'node:v8';
import { processorShare } from '../../src/runtime/real/processor-share.js';

/**
 * V8 compiles a function well once it has run often. For a server that has just started that takes thousands of writes, each of
 * which costs up to four times as much until then. A quarter of V8's own figures; with less, functions are compiled before it is
 * known what they are called with. V8 12 counts calls of a function, and not how much of it has run.
 */
const EARLY = 1 / 4;

/**
 * Members run the same code equally often, so all would compile a function in the same moment, and a write would wait for each of
 * them. Their figures lie up to this share apart, by chance.
 */
const APART = 1 / 3;

/** `part`: of V8's own figures. */
export const compilation = (v8: string, part = 1): string =>
  Number.parseInt(v8, 10) < 12
    ? `--interrupt-budget=${Math.round(67_584 * part)}`
    : `--invocation-count-for-turbofan=${Math.round(3_000 * part)}`;

/**
 * Processor time after which what runs often is compiled. The rest would follow for many minutes, and where the processor is limited,
 * take a tenth of what the event loop is to have.
 */
const WARM_AFTER_US = 8_000_000;
const WARM_LOOK_MS = 5_000;

/**
 * How much the heap grows until all of it is collected. Where the processor is limited, V8 lets it grow by a tenth only; each time
 * takes up to 0.3 s of processor time, which is seconds at an eighth of a core, and others elect new leaders meanwhile.
 */
const HEAP_GROWTH = '--heap-growing-percent=150';

/**
 * Threads that help to collect garbage shorten its pauses on cores that are idle. Where the processor is limited they use up what
 * the event loop is to have, and more of it than that would need by itself. Marking stays beside it: V8 does not allow for a change
 * of that once it runs.
 */
const NO_HELPERS = [
  '--no-parallel-scavenge',
  '--no-parallel-compaction',
  '--no-parallel-pointer-update',
  '--no-concurrent-sweeping',
  '--no-concurrent-array-buffer-sweeping',
];

/** `share`: of a processor, for the whole process. `chance`: from 0 to 1. */
export const flagsFor = (v8: string, share: number, chance = 0.5): readonly string[] => [
  compilation(v8, EARLY * (1 + APART * (chance - 0.5))),
  HEAP_GROWTH,
  ...(share < 1 ? NO_HELPERS : []),
];

/** Of this process. */
export function setV8Flags(): void {
  const share = processorShare();
  for (const flag of flagsFor(process.versions.v8, share, Math.random())) setFlagsFromString(flag);
  if (share === 1) return;
  const look = setInterval(() => {
    if (process.cpuUsage().user < WARM_AFTER_US) return;
    clearInterval(look);
    setFlagsFromString(compilation(process.versions.v8));
  }, WARM_LOOK_MS).unref();
}
