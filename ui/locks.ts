// Locks and elections: who holds them, and who waits. Each is a prefix; its keys have leases, and the oldest holds it.

import { Denied, type KeyValue, textOf } from './api.js';
import { h, prefixForm, redraw, table, whole } from './dom.js';
import { nameOf, placesBelow } from './places.js';
import { onlyLast, pause, type View } from './view.js';

const EVERY_MS = 1_000;
/** Of the time at most this share is spent looking. */
const LOOKING_SHARE = 0.2;
const LOCKS_MAX = 300;

function queuesIn(kvs: readonly KeyValue[]): Map<string, KeyValue[]> {
  const queues = new Map<string, KeyValue[]>();
  for (const kv of kvs) {
    const name = kv.lease === undefined ? undefined : nameOf(kv.key);
    if (name === undefined) continue;
    const queue = queues.get(name);
    if (queue === undefined) queues.set(name, [kv]);
    else queue.push(kv);
  }
  for (const queue of queues.values()) queue.sort((a, b) => Number(a.create_revision) - Number(b.create_revision));
  return queues;
}

const holderOf = (kv: KeyValue | undefined): string =>
  textOf(kv?.value) || `lease ${BigInt(kv?.lease ?? 0).toString(16)}`;

async function show(place: HTMLElement, signal: AbortSignal): Promise<void> {
  let places = placesBelow('');
  const found = h('div');
  const last = onlyLast();
  const look = async (): Promise<void> => {
    const answer = await last(places());
    if (answer === undefined) return;
    const { kvs, among } = answer;
    const queues = [...queuesIn(kvs)];
    const shown = queues.slice(0, LOCKS_MAX);
    const partly = among === undefined ? '' : `, among ${among}: ask for a longer prefix`;
    redraw(
      found,
      h(
        'p',
        {},
        `${whole(queues.length)} ${queues.length === 1 ? 'lock or election' : 'locks and elections'}${partly}`,
      ),
      table(
        'Locks and elections',
        [
          { name: 'Name' },
          { name: 'Held by' },
          { name: 'Token', isNumber: true, isExtra: true },
          { name: 'Waiting', isNumber: true },
        ],
        shown.map(([name, [holder, ...waiting]]) => [
          h('code', {}, name),
          holderOf(holder),
          whole(holder?.create_revision),
          h('span', { title: waiting.map(holderOf).join(', ') }, whole(waiting.length)),
        ]),
      ),
    );
  };
  const form = prefixForm('Locks whose names begin with', '', (asked) => {
    places = placesBelow(asked);
    look().catch(() => {});
  });
  place.replaceChildren(form, found);
  const tellDenied = (error: Error): void => {
    if (!(error instanceof Denied)) throw error;
    // The form stays: he may read others.
    redraw(found, h('p', { class: 'bad', role: 'alert' }, error.message));
  };
  for (;;) {
    const before = performance.now();
    await look().catch(tellDenied);
    await pause(Math.max(EVERY_MS, (performance.now() - before) / LOOKING_SHARE), signal);
  }
}

export const locks: View = { name: 'locks', title: 'Locks', show };
