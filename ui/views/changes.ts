// The Changes view: a live feed of watch events. It stops by itself when the feed would load the member.

import { homeOf, readableUnder } from '../api/access.js';
import { Compacted, stream } from '../api/gateway.js';
import { type KeyValue, rangeOf } from '../api/kv.js';
import { h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  badge,
  card,
  keyLink,
  link,
  note,
  prefixIn,
  quiet,
  scopeNote,
  searchForm,
  toolbar,
} from '../components/widgets.js';
import { type Bytes, excerptOf, fromBase64, type Span, textOf } from '../model/bytes.js';
import { clock, num } from '../model/format.js';
import type { Page, View } from '../shell/view.js';

const SHOWN_MAX = 200;
const VALUE_BYTES_SHOWN = 100;
const RENDER_EVERY_MS = 250;
/** The feed stops if it receives more than this in one window. */
const WINDOW_MS = 5_000;
const WINDOW_EVENTS_MAX = 1_000;
const WINDOW_BYTES_MAX = 2_000_000;

interface WatchResponse {
  readonly created?: boolean;
  readonly events?: readonly { readonly type?: 'PUT' | 'DELETE'; readonly kv: KeyValue }[];
}

interface Change {
  readonly timeMs: number;
  readonly revision: number;
  readonly key: Bytes;
  /** Undefined for a deletion. */
  readonly excerpt: string | undefined;
}

const STATES = {
  connecting: 'Connecting …',
  live: 'Watching for changes.',
  paused: 'Paused.',
  hidden: 'Paused, because the page was hidden.',
  flooded: 'Paused, because these keys change too fast to follow without loading the member. Enter a longer prefix.',
} as const;
type State = keyof typeof STATES;

class Feed {
  readonly #page: Page;
  readonly #prefix: Bytes;
  readonly #spans: readonly Span[];
  /** Newest first. */
  #changes: readonly Change[] = [];
  #state: State = 'connecting';
  #watching = new AbortController();
  #resume = (): void => {};
  #renderTimer: number | undefined;

  constructor(page: Page) {
    this.#page = page;
    this.#prefix = prefixIn(page.params, homeOf(page.access));
    this.#spans = readableUnder(page.access, this.#prefix);
    page.signal.addEventListener('abort', () => this.#pause('paused'));
    const onVisibility = (): void => {
      if (document.hidden && this.#state === 'live') this.#pause('hidden');
      else if (!document.hidden && this.#state === 'hidden') this.#resume();
    };
    document.addEventListener('visibilitychange', onVisibility, { signal: page.signal });
  }

  /** Follows changes until the view closes. Rejects if the stream breaks. */
  async run(): Promise<void> {
    if (this.#spans.length === 0) return this.#render();
    while (!this.#page.signal.aborted) {
      this.#watching = new AbortController();
      const { signal } = this.#watching;
      this.#state = 'connecting';
      try {
        await this.#follow(signal);
      } catch (error) {
        // The member cancels a watch that has fallen behind a compaction.
        if (error instanceof Compacted) this.#pause('flooded');
        else if (!signal.aborted) throw error;
      } finally {
        this.#watching.abort();
      }
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const requests = this.#spans.map((span) => ({ create_request: { ...rangeOf(span), fragment: true } }));
    let window = { startMs: performance.now(), events: 0, bytes: 0 };
    for await (const { result, bytes } of stream<WatchResponse>('watch', requests, signal)) {
      const { events = [] } = result;
      if (performance.now() - window.startMs > WINDOW_MS) window = { startMs: performance.now(), events: 0, bytes: 0 };
      window.events += events.length;
      window.bytes += bytes;
      const added = events.slice(-SHOWN_MAX).map(
        ({ type, kv }): Change => ({
          timeMs: Date.now(),
          revision: num(kv.mod_revision),
          key: fromBase64(kv.key),
          excerpt: type === 'DELETE' ? undefined : excerptOf(fromBase64(kv.value), VALUE_BYTES_SHOWN),
        }),
      );
      this.#changes = [...added.reverse(), ...this.#changes].slice(0, SHOWN_MAX);
      if (signal.aborted) return;
      if (window.events > WINDOW_EVENTS_MAX || window.bytes > WINDOW_BYTES_MAX) return this.#pause('flooded');
      this.#state = 'live';
      if (result.created === true) this.#render();
      else this.#renderTimer ??= setTimeout(() => this.#render(), RENDER_EVERY_MS);
    }
  }

  #pause(state: State): void {
    this.#state = state;
    this.#watching.abort();
    this.#render();
  }

  #render(): void {
    clearTimeout(this.#renderTimer);
    this.#renderTimer = undefined;
    const isLive = this.#state === 'live' || this.#state === 'connecting';
    const button = h(
      'button',
      { onclick: () => (isLive ? this.#pause('paused') : this.#resume()) },
      isLive ? 'Pause' : 'Resume',
    );
    const keyOf = ({ revision, key }: Change): string => `${revision} ${btoa(key)}`;
    this.#page.render(
      toolbar(searchForm('changes', 'prefix', 'Key prefix', textOf(this.#prefix)), this.#spans.length > 0 && button),
      scopeNote(this.#page.access),
      this.#spans.length === 0
        ? note('Your roles do not allow you to read keys with this prefix.')
        : card(
            undefined,
            h('p', { role: 'status' }, STATES[this.#state], !isLive && quiet(' Changes during a pause are not shown.')),
            this.#changes.length > 0 &&
              table({ label: 'Changes, newest first', keyOf, isStacked: true }, this.#changes, [
                { name: 'Received', cell: ({ timeMs }) => clock(timeMs) },
                {
                  name: 'Revision',
                  isNumber: true,
                  cell: ({ key, revision }) => link('keys', { key: textOf(key), revision, show: 'diff' }, revision),
                },
                { name: 'Key', isWide: true, cell: ({ key }) => keyLink(key) },
                {
                  name: 'Value',
                  isWide: true,
                  cell: ({ excerpt }) => (excerpt === undefined ? badge('bad', 'deleted') : h('code', {}, excerpt)),
                },
              ]),
          ),
    );
  }
}

export const changes: View = {
  name: 'changes',
  title: 'Changes',
  open(page) {
    const feed = new Feed(page);
    return () => feed.run();
  },
};
