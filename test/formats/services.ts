// A service with sends, timers and dead letters. An earlier release has run its first half, in writer/services.ts. This file has the
// second half, which that release and this one must run with the same results.

import type { Client } from '../../src/client/index.js';
import { until } from '../support/harness/wait.js';
import type { Release } from './release.js';

export const SERVICES_MEMBER = 'n1';
/** The delay of a timer that never comes. */
export const DISTANT_MS = 1e12;

export type ServiceResults = Awaited<ReturnType<typeof continueDiary>>;

/** While `isBroken`, the method `fragile` throws. */
export function diaryOf({ library: { typed } }: Release, client: Client, isBroken = false) {
  return client.ownership.group('diary').service({
    state: { lines: typed<string[]>(), guests: typed<string>() },
    stored: { pages: typed<string>() },
    methods: {
      note({ lines }, text: string) {
        lines.put('all', [...(lines.get('all') ?? []), text]);
        return lines.get('all')?.length;
      },
      fragile({ lines }, text: string) {
        if (isBroken) throw new Error('broken');
        lines.put('all', [...(lines.get('all') ?? []), text]);
      },
      later({ timers }, { name, delayMs }: { name: string; delayMs: number }) {
        timers.set(name, delayMs, this.fragile, name);
      },
      invite({ guests, pages }, name: string) {
        guests.put(name, name);
        pages.put(name, `the page of ${name}`);
      },
      has: ({ timers }, name: string) => timers.has(name),
    },
    queries: {
      all: ({ lines }) => lines.get('all') ?? [],
      guestList: ({ guests }) => [...guests.values()],
    },
  });
}

export async function continueDiary(release: Release, client: Client) {
  const diary = diaryOf(release, client);
  await using _worker = await diary.serve();
  const linesOf = (cell: string, count: number): Promise<string[]> =>
    until(`${count} lines in ${cell}`, async () => {
      const lines = await diary.at(cell).all();
      return lines.length >= count && lines;
    });
  await diary.send('sends').note('once', { id: 'once' });
  const deadLetters: string[] = [];
  for await (const { id, method, input, error } of diary.deadLetters('dead'))
    deadLetters.push(`${id} ${method} ${input} ${error}`);
  const requeued = await diary.requeueAll('dead');
  return {
    guests: await diary.at('idle é').guestList(),
    page: await diary.collections('idle é').pages.get('ada'),
    repeated: await diary.at('sends').note('first', { id: 'answered' }),
    sends: await linesOf('sends', 5),
    timers: await linesOf('timers', 2),
    hasDistantTimer: await diary.at('timers').has('distant'),
    retries: await linesOf('retries', 1),
    deadLetters,
    requeued,
    revived: await linesOf('dead', 3),
  };
}
