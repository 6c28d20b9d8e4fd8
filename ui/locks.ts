// The Locks view: holders and waiters of locks and elections. A lock is a key prefix whose keys have leases; the oldest
// key holds it.

import { Denied, type KeyValue, textOf } from './api.js';
import { h, prefixForm, redraw, table, whole } from './dom.js';
import { candidatesUnder, nameOf } from './places.js';
import { onlyLast, pause, type View } from './view.js';

const EVERY_MS = 1_000;
/** Refreshing takes at most about this fraction of the time: slow refreshes lengthen the pause. */
const REFRESH_SHARE = 0.2;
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
  let candidates = candidatesUnder('');
  const found = h('div');
  const last = onlyLast();
  const refresh = async (): Promise<void> => {
    const result = await last(candidates());
    if (result === undefined) return;
    const { kvs, among } = result;
    const queues = [...queuesIn(kvs)];
    const shown = queues.slice(0, LOCKS_MAX);
    const partly = among === undefined ? '' : `, among ${among}: enter a longer prefix`;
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
  const form = prefixForm('Lock name prefix', '', (prefix) => {
    candidates = candidatesUnder(prefix);
    refresh().catch(() => {});
  });
  place.replaceChildren(form, found);
  const showDenied = (error: Error): void => {
    if (!(error instanceof Denied)) throw error;
    // Keep the form, because the user may be allowed to read other prefixes.
    redraw(found, h('p', { class: 'bad', role: 'alert' }, error.message));
  };
  for (;;) {
    const before = performance.now();
    await refresh().catch(showDenied);
    await pause(Math.max(EVERY_MS, (performance.now() - before) / REFRESH_SHARE), signal);
  }
}

export const locks: View = { name: 'locks', title: 'Locks', show };
