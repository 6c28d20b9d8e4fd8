// The Slow requests view: the slow-request logs of all members, with the stage in which each request spent its time.

import { fetchSlowRequests, type SlowRequest } from '../api/diagnostics.js';
import { type Child, h } from '../components/dom.js';
import { absentNote, labelOfName } from '../components/member.js';
import { table } from '../components/table.js';
import {
  badge,
  bar,
  card,
  footnote,
  note,
  paged,
  quiet,
  rootOnly,
  spanLink,
  tabs,
  toolbar,
} from '../components/widgets.js';
import { fromBase64, spanOf } from '../model/bytes.js';
import { micros, moment, num, percent, plural, size } from '../model/format.js';
import { urlOf } from '../shell/url.js';
import type { View } from '../shell/view.js';

const PAGE_REQUESTS = 50;

/** See src/observability/requests/slow-request.ts. */
const STAGES: Readonly<Record<string, string>> = {
  queue: 'queued',
  sequencer: 'sequencer',
  forward: 'forwarding',
  logSync: 'log sync',
  replicate: 'replicating',
  readIndex: 'read index',
  apply: 'applying',
  read: 'reading',
  transaction: 'transaction',
  handle: 'handler',
  send: 'sending',
};

const byDuration = (a: Pick<SlowRequest, 'duration_micros'>, b: Pick<SlowRequest, 'duration_micros'>): number =>
  num(b.duration_micros) - num(a.duration_micros);

function stagesCell({ stages = [], duration_micros: total }: SlowRequest): Child {
  const [longest] = stages.toSorted(byDuration);
  if (longest === undefined) return quiet('–');
  const nameOf = (name = ''): string => STAGES[name] ?? name;
  const rows = stages.map(({ name, duration_micros }) =>
    h(
      'li',
      {},
      h('span', {}, nameOf(name)),
      bar(num(duration_micros) / num(total)),
      h('span', {}, micros(duration_micros)),
    ),
  );
  return h(
    'details',
    {},
    h('summary', {}, `${percent(num(longest.duration_micros) / num(total))} ${nameOf(longest.name)}`),
    h('ul', { class: 'stages' }, rows),
  );
}

const requestCell = ({ method = '', key, range_end, error }: SlowRequest): Child => [
  h('b', {}, method.slice(method.lastIndexOf('/') + 1)),
  ' ',
  key !== undefined && spanLink(spanOf(fromBase64(key), fromBase64(range_end))),
  error !== undefined && [' ', badge('bad', error)],
];

export const slowRequests: View = {
  name: 'slow',
  title: 'Slow requests',
  everyMs: 5_000,
  open:
    ({ render, params, access }) =>
    async () => {
      if (!access.isRoot) return render(rootOnly('slow requests, because they name the keys of other users'));
      const { requests = [], absent } = await fetchSlowRequests();
      const isByDuration = params.get('order') === 'slowest';
      const { shown, pager } = paged(
        'slow',
        params,
        isByDuration ? requests.toSorted(byDuration) : requests,
        PAGE_REQUESTS,
      );
      const keyOf = ({ time_ms, member, duration_micros }: SlowRequest): string =>
        `${time_ms} ${member} ${duration_micros}`;
      render(
        toolbar(
          tabs('Order', [
            ['Newest first', urlOf('slow'), !isByDuration],
            ['Slowest first', urlOf('slow', { order: 'slowest' }), isByDuration],
          ]),
          quiet(plural(requests.length, 'request')),
        ),
        card(
          undefined,
          shown.length === 0
            ? note('No request has been slow since the members started.')
            : table({ label: 'Slow requests', keyOf, isStacked: true }, shown, [
                { name: 'Time', cell: ({ time_ms }) => moment(time_ms) },
                { name: 'Took', isNumber: true, cell: ({ duration_micros }) => h('b', {}, micros(duration_micros)) },
                { name: 'Request', isWide: true, cell: requestCell },
                { name: 'Time spent', cell: stagesCell },
                {
                  name: 'Caller',
                  cell: ({ user, address }) => (user === undefined ? address : h('span', { title: address }, user)),
                },
                { name: 'Member', cell: ({ member }) => labelOfName(member) },
                { name: 'In', isNumber: true, isExtra: true, cell: ({ request_bytes }) => size(request_bytes) },
                { name: 'Out', isNumber: true, cell: ({ response_bytes }) => size(response_bytes) },
              ]),
          pager,
          absentNote(absent),
          footnote(
            'Each member keeps the latest entries of its slow-request log. The log is rate-limited, so a burst shows only in part.',
          ),
        ),
      );
    },
};
