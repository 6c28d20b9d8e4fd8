// A service that logs what takes effect in each cell, for the tests of backlogs, outages and wake-ups.

import { type Client, type Keys, typed } from '../../../src/client/index.js';
import type { Scene } from './recipe-scene.js';

export const QUIET = { onError: (): void => {} };

/** Runs at the start of `note`, which waits for it. */
export type During = (text: string, cell: string) => unknown;

export const logOf = (keys: Keys, during: During = () => {}) =>
  keys.ownership.group('log').service({
    state: { notes: typed<string[]>(), counts: typed<number>() },
    stored: { archive: typed<string[]>() },
    methods: {
      async note({ notes, cell }, text: string) {
        await during(text, cell);
        notes.put('all', [...(notes.get('all') ?? []), text]);
      },
      /** Reads from the store before it notes the text. A read that fails becomes an error of the method's own. */
      async readAndNote(context, { key, text }: { key: string; text: string }) {
        await context.tx.get(key).catch(() => Promise.reject(new Error('the lookup has failed')));
        await this.note(context, text);
      },
      async deleteAndNote(context, { key, text }: { key: string; text: string }) {
        context.tx.delete(key);
        await this.note(context, text);
      },
      async file({ archive, cell }, text: string) {
        await during(text, cell);
        archive.put('all', [...((await archive.get('all')) ?? []), text]);
      },
      count({ counts }, _ballast?: string) {
        counts.put('all', (counts.get('all') ?? 0) + 1);
      },
      forward({ send }, { to, texts }: { to: string; texts: string[] }) {
        for (const text of texts) send(to, this.note, text);
      },
      /** Sets the timer `name`, which notes its name. */
      remind({ timers }, { name, ms }: { name: string; ms: number }) {
        timers.set(name, ms, this.note, name);
      },
      cancel: ({ timers }, name: string) => timers.cancel(name),
      noted: ({ notes }) => notes.get('all')?.length ?? 0,
    },
    queries: {
      texts: ({ notes }) => notes.get('all') ?? [],
      filed: async ({ archive }) => (await archive.get('all')) ?? [],
      total: ({ counts }) => counts.get('all') ?? 0,
    },
  });

export type Log = ReturnType<typeof logOf>;

interface WorkerOptions {
  readonly during?: (text: string, cell: string, client: Client) => unknown;
  readonly memoryBytes?: number;
  readonly ttlSeconds?: number;
}

/** Starts a worker on a machine of its own. Closing its client has the effect of a crash. */
export async function startWorker(
  { cluster }: Pick<Scene, 'cluster'>,
  name: string,
  { during, ttlSeconds = 2, ...options }: WorkerOptions = {},
) {
  const client = cluster.client(name);
  const log = logOf(client, (text, cell) => during?.(text, cell, client));
  const worker = await log.serve({ ...QUIET, ...options, name, session: () => client.lease.session(ttlSeconds) });
  return { client, worker };
}

export const numbered = (stem: string, length: number): string[] => Array.from({ length }, (_, i) => `${stem}${i}`);

export const textsOf = (log: Log, cells: readonly string[]): Promise<string[][]> =>
  Promise.all(cells.map((cell) => log.at(cell).texts()));
