// A list of the cluster's events along a time line.

import type { ClusterEvent } from '../api/diagnostics.js';
import { moment, num } from '../model/format.js';
import { h } from './dom.js';
import { labelOfId } from './member.js';
import { quiet, severityBadge, toneOf } from './widgets.js';

export const EVENT_KINDS: Readonly<Record<string, string>> = {
  ELECTION: 'Elections',
  CONNECTION: 'Connections',
  MEMBERSHIP: 'Membership',
  KEY_MOVE: 'Splits and moves',
  ALARM: 'Alarms',
  COMPACTION: 'Compactions',
};

export const kindOf = ({ kind = 'ELECTION' }: ClusterEvent): string => kind;

export const timeline = (events: readonly ClusterEvent[]): HTMLElement =>
  h(
    'ol',
    { class: 'timeline', 'aria-label': 'Events, newest first' },
    events.map((event) =>
      h(
        'li',
        { class: toneOf(event.severity), 'data-key': `${event.time_ms} ${event.text}` },
        h('time', { datetime: new Date(num(event.time_ms)).toISOString() }, moment(event.time_ms)),
        h('span', { class: 'what' }, event.severity !== undefined && [severityBadge(event.severity), ' '], event.text),
        h(
          'span',
          { class: 'about' },
          event.member_id !== undefined && labelOfId(event.member_id),
          quiet(EVENT_KINDS[kindOf(event)]),
        ),
      ),
    ),
  );
