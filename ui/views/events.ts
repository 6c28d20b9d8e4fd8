// The Events view: elections, connections, membership changes, splits, alarms and compactions.

import { fetchEvents } from '../api/diagnostics.js';
import { absentNote } from '../components/member.js';
import { EVENT_KINDS, kindOf, timeline } from '../components/timeline.js';
import { card, footnote, note, paged, tabs, toolbar } from '../components/widgets.js';
import { urlOf } from '../shell/url.js';
import type { View } from '../shell/view.js';

const PAGE_EVENTS = 100;

export const events: View = {
  name: 'events',
  title: 'Events',
  everyMs: 5_000,
  open:
    ({ render, params }) =>
    async () => {
      const { events: all = [], absent } = await fetchEvents();
      const selected = Object.keys(EVENT_KINDS).find((kind) => kind.toLowerCase() === params.get('kind'));
      const ofKind = (kind: string | undefined) => all.filter((event) => kind === undefined || kindOf(event) === kind);
      const tab = (text: string, kind: string | undefined) =>
        [
          `${text} (${ofKind(kind).length})`,
          urlOf('events', { kind: kind?.toLowerCase() }),
          kind === selected,
        ] as const;
      const { shown, pager } = paged('events', params, ofKind(selected).reverse(), PAGE_EVENTS);
      render(
        toolbar(
          tabs('Kind of event', [
            tab('All', undefined),
            ...Object.entries(EVENT_KINDS).map(([kind, text]) => tab(text, kind)),
          ]),
        ),
        card(
          undefined,
          shown.length === 0 ? note('No such events.') : timeline(shown),
          pager,
          absentNote(absent),
          footnote('Each member keeps its recent events in memory until it restarts.'),
        ),
      );
    },
};
