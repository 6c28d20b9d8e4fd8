// The Doctor view: the findings of `kvctl doctor`.

import { type Finding, fetchFindings } from '../api/diagnostics.js';
import { h } from '../components/dom.js';
import { labelOfName, memberList } from '../components/member.js';
import {
  badge,
  card,
  footnote,
  rootOnly,
  severityBadge,
  type Tone,
  tile,
  tiles,
  toneOf,
} from '../components/widgets.js';
import { plural, whole } from '../model/format.js';
import type { View } from '../shell/view.js';

const finding = ({ check, severity, summary, cause, action, members = [] }: Finding): HTMLElement =>
  h(
    'section',
    { class: `card finding ${toneOf(severity)}`, 'data-key': `${check} ${members}` },
    h('h2', {}, severityBadge(severity), h('span', {}, summary)),
    h(
      'dl',
      {},
      members.length > 0 && [h('dt', {}, 'Members'), h('dd', {}, memberList(members.map(labelOfName)))],
      cause !== undefined && [h('dt', {}, 'Cause'), h('dd', {}, cause)],
      action !== undefined && [h('dt', {}, 'What to do'), h('dd', {}, action)],
    ),
  );

export const doctor: View = {
  name: 'doctor',
  title: 'Doctor',
  everyMs: 15_000,
  open:
    ({ render, access }) =>
    async () => {
      if (!access.isRoot) return render(rootOnly('the results of the checks'));
      const { findings = [], checks = [], members, members_responding, failures_tolerated } = await fetchFindings();
      const problems = findings.filter(({ severity }) => severity !== undefined);
      const toneOfCheck = (name: string): Tone => {
        const worst = findings.find(({ check }) => check === name);
        return worst === undefined ? 'good' : toneOf(worst.severity);
      };
      render(
        tiles(
          tile(
            'Problems',
            problems.length === 0 ? 'none' : problems.length,
            `found by ${plural(checks.length, 'check')}`,
            toneOf(problems[0]?.severity),
          ),
          tile('Members responding', `${whole(members_responding)} of ${whole(members)}`),
          tile('Failures tolerated', whole(failures_tolerated)),
        ),
        findings.map(finding),
        card(
          'Checks',
          h(
            'ul',
            { class: 'checks' },
            checks.map((name) =>
              h('li', {}, badge(toneOfCheck(name), toneOfCheck(name) === 'good' ? 'passed' : 'see above'), ' ', name),
            ),
          ),
          footnote(
            h('code', {}, 'kvctl doctor'),
            ' runs the same checks. With ',
            h('code', {}, '--bundle'),
            ' it also saves logs, settings and metrics.',
          ),
        ),
      );
    },
};
