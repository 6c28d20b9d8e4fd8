import { type Partition, PartitionsService } from '../../../../proto/gen/hexkeep.js';
import type { Member } from '../../../../proto/gen/rpc.js';
import {
  TrafficOrder,
  type TrafficRequestInit,
  type TrafficResponse,
  UsageService,
} from '../../../../proto/gen/usage.js';
import { type Client, Code, RpcError, type Watcher } from '../../../../src/client/index.js';
import { limits } from '../../../../src/limits.js';
import { realTimers } from '../../../../src/runtime/real.js';
import { sleep } from '../../../../src/runtime/sleep.js';
import { tlsOptions } from '../../connection/identity.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { KeyText, type ReportRecord, type ReportValue } from '../../output/report.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromBytes, fromUtf8, toBytes, write } from '../../text.js';
import { isInUse } from '../partitions/partition.js';
import { memberRows, Prefixes } from './top/member-rates.js';
import { type PartitionRow, picture, type Seen } from './top/picture.js';
import { type Polled, type Sample, sample } from './top/sample.js';
import { trafficLists } from './top/traffic.js';
import { usageRequest } from './top/usage-text.js';

interface Flags {
  readonly interval: number;
  readonly once: boolean;
  readonly prefixes: boolean;
  readonly window: number;
}

const ORDERS = {
  load: TrafficOrder.LOAD,
  reads: TrafficOrder.READS,
  writes: TrafficOrder.WRITES,
  sent: TrafficOrder.SENT_BYTES,
  written: TrafficOrder.WRITTEN_BYTES,
  watches: TrafficOrder.WATCHES,
};

/** Keys that quit, including Escape and Ctrl-C. In raw mode the terminal does not turn Ctrl-C into a signal. */
const QUIT = ['q', 'Q', '\x03', '\x1b'];
const PREFIXES_MAX = 8;
const INTERVAL_MS_MIN = 100;
/**
 * Terminal sequences. ENTER switches to the alternate screen, hides the cursor and turns off line wrapping. LEAVE undoes
 * that, and REDRAW clears the screen.
 */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l';
const REDRAW = '\x1b[H\x1b[J';

/** Sends one of the sequences above, which `write` would escape. */
const control = (sequence: string): void => void process.stdout.write(sequence);

/** Redraws the cluster's statistics until `q` is pressed. Prints them once if the output is not a terminal. */
export const top: Run = async (context, args) => {
  const request = usageRequest(context, args, ORDERS, limits.trafficRowsMax);
  const { interval: everyMs, once, window } = context.options<Flags>();
  if (everyMs < INTERVAL_MS_MIN) refuse('--interval is too short: give 100ms or more');
  if (window < 1_000 || window > limits.trafficWindowMsMax) refuse('--window must be from 1s to 5m');
  const view = new View(context, await context.client(), { ...request, windowMs: Math.round(window) });
  await view.begin();
  if (once || !process.stdout.isTTY) {
    await sleep(realTimers, everyMs, untilInterrupted());
    const seen = await view.look();
    await print(context, seen);
    const missing = seen.traffic?.missingMembers ?? [];
    if (missing.length === 0) return;
    throw new ExitError(Exit.error, fromUtf8(`the figures omit members that did not report: ${missing.join(', ')}`));
  }
  const stop = untilQuit();
  control(ENTER);
  try {
    for (;;) {
      await sleep(realTimers, everyMs, stop);
      if (stop.aborted) break;
      const seen = await view.look();
      const { rows = 24 } = process.stdout;
      control(REDRAW);
      write(`${fromUtf8(picture(seen, rows, context.global.hex))}\n${new Date().toLocaleTimeString()}  q: quit`);
    }
  } finally {
    control(LEAVE);
  }
};

async function print(context: Context, seen: Seen): Promise<void> {
  const more = [
    { title: 'partitions', records: seen.partitions.map(recordOf) },
    {
      title: 'prefixes',
      records: (seen.prefixes ?? []).map(([prefix, changes]) =>
        recordOf({ prefix: new KeyText(toBytes(prefix)), changes }),
      ),
    },
    ...(seen.traffic === undefined ? [] : trafficLists(seen.traffic)),
  ].filter(({ records }) => records.length > 0);
  (await context.printer()).report({
    header: undefined,
    title: 'members',
    records: seen.members.map(recordOf),
    more,
    picture: `${picture(seen, Number.POSITIVE_INFINITY, context.global.hex)}\n`,
  });
}

const recordOf = (row: object): ReportRecord =>
  Object.entries(row).map(([name, value]: [string, ReportValue]) => [
    name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`),
    typeof value === 'number' ? Math.round(value * 10) / 10 : value,
  ]);

/** Aborts on SIGINT or SIGTERM and, on a terminal, when `q`, Escape or Ctrl-C is pressed. */
function untilQuit(): AbortSignal {
  const { stdin } = process;
  if (!stdin.isTTY || !process.stdout.isTTY) return untilInterrupted();
  const quit = new AbortController();
  stdin.setRawMode(true);
  stdin.on('data', (keys: Buffer) => {
    if (!QUIT.includes(keys.toString('latin1'))) return;
    stdin.setRawMode(false);
    stdin.pause();
    quit.abort();
  });
  return AbortSignal.any([quit.signal, untilInterrupted()]);
}

const polled = ({ ID, name, clientURLs }: Member): Polled => ({ name: name || ID.toString(16), url: clientURLs[0] });

class View {
  readonly #context: Context;
  readonly #client: Client;
  readonly #request: TrafficRequestInit;
  #prefixes: Prefixes | undefined;
  /** The error that ended the watch for --prefixes. The next call of `look` (a screen refresh) reports it. */
  #watchFailure: unknown;
  #before: Sample = { atMs: 0, members: [] };
  #partitionsBefore: readonly Partition[] = [];

  constructor(context: Context, client: Client, request: TrafficRequestInit) {
    this.#context = context;
    this.#client = client;
    this.#request = request;
  }

  /**
   * Takes the baseline sample from which the first refresh computes its rates. Throws ExitError if no member responds.
   */
  async begin(): Promise<void> {
    this.#before = await this.#sample(await this.#members());
    this.#partitionsBefore = await this.#partitions();
    // A watch of all keys sees no reads, sizes or callers, and is a heavy client itself, so it is only the fallback.
    if (!this.#context.options<Flags>().prefixes || (await this.#traffic()) !== undefined) return;
    this.#prefixes = new Prefixes(performance.now());
    const watcher = this.#client.watch.prefix('');
    this.#context.whileWatching(this.#count(watcher, this.#prefixes)).catch((error: unknown) => {
      this.#watchFailure = error;
    });
    await this.#context.whileWatching(watcher.ready).catch((error: unknown) => this.#failPrefixes(error));
  }

  #sample(members: readonly Member[]): Promise<Sample> {
    return sample(members.map(polled), (url) => tlsOptions(this.#context.global, [url]));
  }

  async #failPrefixes(error: unknown): Promise<never> {
    throw new ExitError(Exit.error, `--prefixes cannot watch all keys: ${await this.#context.reason(error)}`);
  }

  async #members(): Promise<readonly Member[]> {
    return this.#client.cluster.members().catch(async (error: unknown) => {
      throw new ExitError(Exit.error, await this.#context.reason(error));
    });
  }

  /** Returns the partitions in use; an empty list for etcd, which has no Partitions service. */
  async #partitions(): Promise<readonly Partition[]> {
    try {
      const { partitions } = await this.#client.call(PartitionsService.list, {}, 'read');
      return partitions.filter(isInUse);
    } catch (error) {
      if (error instanceof RpcError && error.code === Code.unimplemented) return [];
      throw new ExitError(Exit.error, await this.#context.reason(error));
    }
  }

  /** Undefined for etcd, which has no Usage service. */
  async #traffic(): Promise<TrafficResponse | undefined> {
    try {
      return await this.#client.call(UsageService.traffic, this.#request, 'read');
    } catch (error) {
      if (error instanceof RpcError && error.code === Code.unimplemented) return undefined;
      throw new ExitError(Exit.error, await this.#context.reason(error));
    }
  }

  async #count(watcher: Watcher, prefixes: Prefixes): Promise<void> {
    for await (const { events } of watcher) {
      for (const { kv } of events) if (kv !== undefined) prefixes.add(fromBytes(kv.key));
    }
  }

  async look(): Promise<Seen> {
    if (this.#watchFailure !== undefined) await this.#failPrefixes(this.#watchFailure);
    const [members, partitions, traffic] = await Promise.all([this.#members(), this.#partitions(), this.#traffic()]);
    const after = await this.#sample(members);
    const seconds = Math.max(1e-3, (after.atMs - this.#before.atMs) / 1_000);
    const nameOf = (id: bigint): string =>
      members.find(({ ID }) => ID === id)?.name ?? (id === 0n ? '-' : id.toString(16));
    const rows = partitions.map((partition): PartitionRow => {
      const before = this.#partitionsBefore.find(({ number }) => number === partition.number);
      const entries = partition.appliedIndex - (before?.appliedIndex ?? partition.appliedIndex);
      return {
        partition: partition.number,
        leader: nameOf(partition.leaderMemberId),
        keys: partition.keys,
        sizeMb: partition.sizeBytes / 2 ** 20,
        entries: Math.max(0, entries) / seconds,
      };
    });
    const seen = {
      members: memberRows(this.#before, after, rows),
      partitions: rows,
      traffic,
      prefixes: this.#prefixes?.take(after.atMs, PREFIXES_MAX),
    };
    this.#before = after;
    this.#partitionsBefore = partitions;
    return seen;
  }
}
