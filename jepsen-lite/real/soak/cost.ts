// Measures what the same requests cost after each round. A shared machine's speed drifts, so CPU time is divided by the
// time of a fixed computation that runs between the requests.

import type { Client } from '../../../src/client/index.js';
import { settled } from '../../workloads/operate.js';
import type { Random } from '../../workloads/types.js';
import { becomes, sleep } from '../wait.js';
import type { Dispatcher } from './dispatcher.js';
import { median } from './flatness.js';
import { cpuUs, ioBytes } from './proc.js';
import type { Figures } from './trends.js';

/** Members that do more I/O than this without requests are busy, for example with a full backup. */
const QUIET = { bytes: 256 * 1_024, ms: 500, waitMsMax: 15_000 };
/**
 * A flush or a garbage collection falls into some slices, so the median CPU time and the least I/O count. A slice must
 * be short enough to fit between the steps of such work.
 */
const SLICES = 36;
const CALLS = { write: 1, get: 8, list: 3 } as const;
/** A linearizable read would cost less whenever the member leads the partition. */
const LOCAL = { serializable: true };

type Request = keyof typeof CALLS;

export interface Slice {
  readonly requests: number;
  /** By member. */
  readonly cpuUs: Readonly<Record<string, number>>;
  readonly ioBytes: number;
  readonly referenceUs: number;
}

export type Slices = Readonly<Record<Request, Slice[]>>;

const REFERENCE = Array.from({ length: 100 }, (_, i) => ({ key: `key-${i}`, versions: [i, i + 1] }));

/** It needs no warm-up, because it is native code, and it is so short that it is rarely preempted. */
function referenceUs(): number {
  const startMs = performance.now();
  JSON.parse(JSON.stringify(REFERENCE));
  return 1_000 * (performance.now() - startMs);
}

async function isQuiet(pids: readonly number[]): Promise<boolean> {
  const total = (): number => pids.reduce((sum, pid) => sum + ioBytes(pid), 0);
  const before = total();
  await sleep(QUIET.ms);
  return total() - before <= QUIET.bytes;
}

/** `call` resolves to the number of its requests. */
async function slice(pids: ReadonlyMap<string, number>, calls: number, call: () => Promise<number>): Promise<Slice> {
  const before = [...pids].map(([name, pid]) => ({ name, pid, us: cpuUs(pid), bytes: ioBytes(pid) }));
  const references: number[] = [];
  let requests = 0;
  for (let i = 0; i < calls; i++) {
    requests += await call();
    references.push(referenceUs());
  }
  return {
    requests,
    cpuUs: Object.fromEntries(before.map(({ name, pid, us }) => [name, Math.round(cpuUs(pid) - us)])),
    ioBytes: before.reduce((sum, { pid, bytes }) => sum + ioBytes(pid) - bytes, 0),
    referenceUs: median(references),
  };
}

/** Continues the dispatcher's rides, one request at a time, among the keys that it has deleted so far. */
export async function measure(
  client: Client,
  dispatcher: Dispatcher,
  pids: ReadonlyMap<string, number>,
  random: Random,
): Promise<Slices> {
  const read = (call: () => Promise<unknown>): Promise<number> => settled({ sleep }, call).then(() => 1);
  const write = (): Promise<number> => {
    dispatcher.plan(random);
    return settled({ sleep }, () => dispatcher.write(client));
  };
  await becomes(() => isQuiet([...pids.values()]), QUIET.waitMsMax);
  const slices: Slices = { write: [], get: [], list: [] };
  for (let i = 0; i < SLICES; i++) {
    slices.write.push(await slice(pids, CALLS.write, write));
    slices.list.push(await slice(pids, CALLS.list, () => read(() => client.kv.prefix(dispatcher.prefix, LOCAL))));
    slices.get.push(await slice(pids, CALLS.get, () => read(() => client.kv.get(dispatcher.anyKey(random), LOCAL))));
  }
  return slices;
}

/** The CPU time that `members` need for a request, as a multiple of the reference. */
const relativeCpu = (slices: readonly Slice[], members: readonly string[]): number =>
  median(
    slices.map((one) => members.reduce((us, name) => us + (one.cpuUs[name] ?? 0), 0) / one.requests / one.referenceUs),
  );

const bytesPerRequest = (slices: readonly Slice[]): number =>
  Math.min(...slices.map((one) => one.ioBytes / one.requests));

/** `server` has served the reads. A write counts on all members, because the share of each depends on what it leads. */
export const costs = ({ write, get, list }: Slices, members: readonly string[], server: string): Figures => ({
  'CPU (relative)': {
    write: relativeCpu(write, members),
    get: relativeCpu(get, [server]),
    list: relativeCpu(list, [server]),
  },
  'I/O (bytes)': { write: bytesPerRequest(write), get: bytesPerRequest(get), list: bytesPerRequest(list) },
});
