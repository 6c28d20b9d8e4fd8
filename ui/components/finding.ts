// One finding of the doctor, with its cause and what to do.

import type { Finding } from '../api/diagnostics.js';
import { utf8Of } from '../model/bytes.js';
import { h } from './dom.js';
import { labelOfName, memberList } from './member.js';
import { keyText, link, severityBadge, toneOf } from './widgets.js';

export const findingCard = ({ check, severity, summary, cause, action, members = [], recipe }: Finding): HTMLElement =>
  h(
    'section',
    { class: `card finding ${toneOf(severity)}`, 'data-key': `${check} ${recipe?.name ?? members}` },
    h('h2', {}, severityBadge(severity), h('span', {}, summary)),
    h(
      'dl',
      {},
      members.length > 0 && [h('dt', {}, 'Members'), h('dd', {}, memberList(members.map(labelOfName)))],
      recipe !== undefined && [
        h('dt', {}, 'Recipe'),
        h('dd', {}, link('recipes', { [recipe.kind]: recipe.name }, keyText(utf8Of(recipe.name)))),
      ],
      cause !== undefined && [h('dt', {}, 'Cause'), h('dd', {}, cause)],
      action !== undefined && [h('dt', {}, 'What to do'), h('dd', {}, action)],
    ),
  );
