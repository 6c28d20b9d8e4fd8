// The Doctor view: the findings of `kvctl doctor`.

import { type DoctorResponse, fetchFindings, isProblem } from '../api/diagnostics.js';
import { RecipeChecks } from '../api/recipe-checks.js';
import { type Child, h } from '../components/dom.js';
import { findingCard } from '../components/finding.js';
import { badge, card, footnote, rootOnly, type Tone, tile, tiles, toneOf } from '../components/widgets.js';
import { plural, whole } from '../model/format.js';
import type { View } from '../shell/view.js';

function report(response: DoctorResponse, isPending: boolean): Child {
  const { findings = [], checks = [], members, members_responding, failures_tolerated } = response;
  const problems = findings.filter(isProblem);
  const toneOfCheck = (name: string): Tone => {
    const worst = findings.find(({ check }) => check === name);
    return worst === undefined ? 'good' : toneOf(worst.severity);
  };
  return [
    tiles(
      tile(
        'Problems',
        problems.length === 0 ? 'none' : problems.length,
        isPending ? 'still checking the recipes' : `found by ${plural(checks.length, 'check')}`,
        toneOf(problems[0]?.severity),
      ),
      members !== undefined && [
        tile('Members responding', `${whole(members_responding)} of ${whole(members)}`),
        tile('Failures tolerated', whole(failures_tolerated)),
      ],
    ),
    findings.map(findingCard),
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
  ];
}

export const doctor: View = {
  name: 'doctor',
  title: 'Doctor',
  everyMs: 15_000,
  open({ render, access }) {
    const recipes = new RecipeChecks(access);
    return async () => {
      const response = access.isRoot ? await fetchFindings() : {};
      const draw = (): void =>
        render(
          !access.isRoot && rootOnly('the checks of the members'),
          report(recipes.addTo(response), recipes.isPending),
        );
      draw();
      recipes.refresh(draw);
    };
  },
};
