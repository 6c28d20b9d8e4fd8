// The Overview view: what needs attention, the main figures, the members and the latest events.

import {
  type DoctorResponse,
  fetchEvents,
  fetchFindings,
  fetchHistory,
  type History,
  isProblem,
  type Sample,
} from '../api/diagnostics.js';
import { cached } from '../api/gateway.js';
import { fetchPartitions, fetchZones, leaderOf, marginOf, type Partitions } from '../api/partitions.js';
import { RecipeChecks } from '../api/recipe-checks.js';
import { type Member, status } from '../api/status.js';
import { Charts, minutesCovering } from '../components/charts.js';
import { type Child, h } from '../components/dom.js';
import { MEASURES, type Measure } from '../components/measures.js';
import { memberLabel } from '../components/member.js';
import { type Column, table } from '../components/table.js';
import { timeline } from '../components/timeline.js';
import { badge, bar, card, link, note, quiet, severityBadge, tile, tiles } from '../components/widgets.js';
import { compact, hexId, num, percent, plural, size, sum, whole } from '../model/format.js';
import type { View } from '../shell/view.js';

const FINDINGS_SHOWN = 3;
const EVENTS_SHOWN = 6;
const QUOTA_WARNING_SHARE = 0.8;

/** These requests cost more than the others. A change of the cluster's status makes their responses outdated. */
const recentFindings = cached(30_000, fetchFindings);
const recentEvents = cached(15_000, fetchEvents);

const newestOf = ({ samples }: History, member: Member): Sample | undefined =>
  member.state === 'up' ? samples.get(member.id)?.at(-1) : undefined;

function attention({ findings = [] }: DoctorResponse): Child {
  const problems = findings.filter(isProblem);
  if (problems.length === 0) return undefined;
  const items = problems
    .slice(0, FINDINGS_SHOWN)
    .map(({ severity, summary }) => h('li', {}, severityBadge(severity), ' ', summary));
  const more = link('doctor', {}, `${plural(problems.length, 'problem')}: see the causes and what to do`);
  return h(
    'section',
    { class: 'card attention', id: 'attention' },
    h('h2', {}, 'Needs attention'),
    h('ul', {}, items),
    more,
  );
}

function figures({ used, system }: Partitions, history: History): HTMLElement {
  const { members, quotaBytes } = status();
  const up = members.filter(({ state }) => state === 'up').length;
  const margin = Math.min(...[...used, system ?? []].flat().map(marginOf));
  const leaderless = used.filter((partition) => leaderOf(partition) === undefined).length;
  const samples = members.flatMap((member) => newestOf(history, member) ?? []);
  const perSecond = ({ of }: Measure): number => sum(samples.map((sample) => of(sample) ?? 0));
  const [reads, writes] = [perSecond(MEASURES.reads), perSecond(MEASURES.writes)];
  const totalBytes = sum(used.map(({ size_bytes }) => size_bytes));
  // The quota applies to each member's own replicas.
  const share =
    (samples.length === 0 ? totalBytes : Math.max(...samples.map(({ size_bytes }) => num(size_bytes)))) / quotaBytes;
  return tiles(
    tile(
      'Members up',
      `${up} of ${members.length}`,
      margin < 0 ? 'quorum lost' : `${plural(margin, 'more failure')} tolerated`,
      margin < 0 ? 'bad' : up < members.length ? 'warn' : 'plain',
    ),
    tile(
      'Partitions',
      whole(used.length),
      leaderless === 0 ? 'all have a leader' : `${leaderless} without a leader`,
      leaderless === 0 ? 'plain' : 'bad',
    ),
    tile(
      'Requests per second',
      samples.length === 0 ? '–' : compact(reads + writes),
      samples.length === 0 ? 'no sample yet' : `${compact(reads)} reads, ${compact(writes)} writes`,
    ),
    tile('Keys', whole(sum(used.map(({ keys }) => keys))), link('keys', {}, 'Browse')),
    tile(
      'Data, with history',
      size(totalBytes),
      quotaBytes === 0 ? 'no quota' : [bar(share), `${percent(share)} of the ${size(quotaBytes)} quota`],
      quotaBytes > 0 && share > QUOTA_WARNING_SHARE ? 'warn' : 'plain',
    ),
  );
}

function memberTable(
  { used }: Partitions,
  history: History,
  zones: ReadonlyMap<string, string | undefined>,
): HTMLElement {
  const measured = (name: string, { of, format }: Measure, isExtra = false): Column<Member> => ({
    name,
    isNumber: true,
    isExtra,
    cell: (member) => {
      const sample = newestOf(history, member);
      const value = sample === undefined ? null : of(sample);
      return value === null ? quiet('–') : format(value);
    },
  });
  const classOf = ({ state }: Member): string | undefined => (state === 'down' ? 'bad' : undefined);
  return table({ label: 'Members', keyOf: ({ id }) => id, classOf, isStacked: true }, status().members, [
    {
      name: 'Member',
      isWide: true,
      cell: (member) => [
        memberLabel(member),
        ' ',
        member.state === 'up' && badge('good', 'up'),
        member.isLearner && [' ', badge('plain', 'learner')],
      ],
    },
    [...zones.values()].some(Boolean) && { name: 'Zone', cell: ({ id }) => zones.get(id) },
    { name: 'Leads', isNumber: true, cell: ({ id }) => used.filter((partition) => leaderOf(partition) === id).length },
    {
      name: 'Replicas',
      isNumber: true,
      cell: ({ id }) => used.filter(({ voters = [], learners = [] }) => [...voters, ...learners].includes(id)).length,
    },
    measured('Log sync p99', MEASURES.sync),
    measured('Busy', MEASURES.busy),
    measured('Memory', MEASURES.memory),
    measured('Data', MEASURES.size, true),
    { name: 'ID', isExtra: true, cell: ({ id }) => h('code', { class: 'id' }, hexId(id)) },
  ]);
}

export const overview: View = {
  name: 'overview',
  title: 'Overview',
  everyMs: 10_000,
  open({ render, signal, access }) {
    const charts = new Charts(signal);
    const recipes = new RecipeChecks(access);
    let findings: DoctorResponse = {};
    return async () => {
      const state = JSON.stringify(status());
      const [partitions, history, zones, { events = [] }] = await Promise.all([
        fetchPartitions(),
        fetchHistory(),
        fetchZones(),
        recentEvents(state),
      ]);
      const draw = (): void => {
        const latest = events.slice(-EVENTS_SHOWN).reverse();
        render(
          attention(recipes.addTo(findings)),
          figures(partitions, history),
          card('Members', memberTable(partitions, history, zones)),
          charts.places(MEASURES.reads, MEASURES.writes, MEASURES.readTail, MEASURES.writeTail),
          card(
            ['Latest events', link('events', {}, 'All events')],
            latest.length === 0 ? note('No events yet.') : timeline(latest),
          ),
        );
        charts.draw(history, minutesCovering(history));
      };
      // The checks take longest, so the rest does not wait for them.
      draw();
      if (access.isRoot) findings = await recentFindings(state);
      draw();
      recipes.refresh(draw);
    };
  },
};
