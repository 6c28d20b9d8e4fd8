// The Changes view: a live feed of watch events.

import { textOf, watch } from './api.js';
import { h, prefixForm } from './dom.js';
import type { View } from './view.js';

const SHOWN_MAX = 300;
const VALUE_MAX = 200;

async function show(place: HTMLElement, signal: AbortSignal): Promise<void> {
  const feed = h('ol', { class: 'feed', reversed: '', 'aria-label': 'Changes, newest first' });
  let watching = new AbortController();
  signal.addEventListener('abort', () => watching.abort());
  const follow = (prefix: string): Promise<void> => {
    watching.abort();
    watching = new AbortController();
    feed.replaceChildren();
    return watch(prefix, 0, watching.signal, (events) => {
      for (const { type = 'PUT', kv } of events) {
        const value = type === 'PUT' ? ` = ${textOf(kv.value).slice(0, VALUE_MAX)}` : '';
        feed.prepend(h('li', {}, h('code', {}, `${kv.mod_revision} ${type} ${textOf(kv.key)}${value}`)));
      }
      while (feed.childElementCount > SHOWN_MAX) feed.lastElementChild?.remove();
    });
  };
  const showError = (error: Error): void => {
    if (error.name !== 'AbortError') feed.prepend(h('li', { class: 'bad' }, error.message));
  };
  place.replaceChildren(
    prefixForm('Key prefix', '', (prefix) => void follow(prefix).catch(showError)),
    feed,
  );
  await follow('').catch(showError);
}

export const changes: View = { name: 'changes', title: 'Changes', show };
