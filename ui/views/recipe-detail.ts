// The main figures of each kind of recipe, and the page of one recipe.

import { MESSAGES, type OutboxStatus, readOutbox } from '../../src/client/recipes/outbox/status.js';
import { isLane } from '../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../src/client/recipes/ownership/layout.js';
import type { ResourceStatus } from '../../src/client/recipes/ownership/status.js';
import {
  type DeadLetter,
  type QueueStatus,
  readDeadLetters,
  readQueue,
} from '../../src/client/recipes/queue/status.js';
import { DATA } from '../../src/client/recipes/queue/stored.js';
import { RECORDS } from '../../src/client/recipes/saga/progress.js';
import { readSagas, type SagaSummary } from '../../src/client/recipes/saga/status.js';
import { faultsOf, STALLED_MS } from '../../src/client/recipes/service/status/report.js';
import {
  type InspectedGroup,
  inspectGroup,
  type ServiceStatus,
  unhealthyCells,
} from '../../src/client/recipes/service/status/status.js';
import { imbalanceOf } from '../../src/client/recipes/status/balance.js';
import { AGE_MS_WARNING, IMBALANCE_WARNING, LAG_MS_WARNING } from '../../src/client/recipes/status/findings.js';
import type { Recipe } from '../../src/client/recipes/status/search.js';
import { reader } from '../api/recipes.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  badge,
  bar,
  card,
  footnote,
  keyText,
  leaseLink,
  link,
  note,
  paged,
  quiet,
  storedText,
  type Tone,
  tile,
  tiles,
} from '../components/widgets.js';
import { textOf, utf8Of } from '../model/bytes.js';
import { compact, duration, whole } from '../model/format.js';
import { cellCalls } from './cell-calls.js';
import { ownedSince, ownerHistory } from './owner-history.js';

const PAGE_RESOURCES = 25;
const DEAD_LETTERS_SHOWN = 20;

export interface Figure {
  readonly name: string;
  readonly text: string;
  readonly tone: Tone;
}

const count = (name: string, value: number, toneIfAny: Tone = 'plain'): Figure => ({
  name,
  text: whole(value),
  tone: value > 0 ? toneIfAny : 'plain',
});

const measure = (name: string, value: number | undefined, limit: number, show: (value: number) => string): Figure => ({
  name,
  text: value ? show(value) : '–',
  tone: value !== undefined && value > limit ? 'warn' : 'plain',
});

export const groupFigures = (group: InspectedGroup): Figure[] => [
  count('Workers', group.workers.length),
  count('Resources', group.resources.length),
  count('Unowned', group.unowned.length, 'bad'),
  measure('Imbalance', imbalanceOf(group), IMBALANCE_WARNING, (ratio) => `${ratio.toFixed(2)}×`),
  group.service === undefined
    ? { name: 'Unhealthy cells', text: '–', tone: 'plain' }
    : count('Unhealthy cells', unhealthyCells(group.service).length, 'warn'),
  group.service === undefined
    ? { name: 'Dead letters', text: '–', tone: 'plain' }
    : count('Dead letters', group.service.total.deadLetters, 'warn'),
];

const serviceFigures = ({ total }: ServiceStatus): Figure[] => [
  count('Waiting calls', total.waiting),
  measure('Longest wait', total.oldestMs, STALLED_MS, duration),
  count('Recent failures', faultsOf(total)),
];

export const queueFigures = (queue: QueueStatus): Figure[] => [
  count('Ready', queue.ready),
  count('Delayed', queue.delayed),
  count('Active', queue.active),
  count('Dead letters', queue.dead, 'warn'),
  measure('Longest wait', queue.ageMs, AGE_MS_WARNING, duration),
  count('Idle workers', queue.idleWorkers),
];

export const outboxFigures = (outbox: OutboxStatus): Figure[] => [
  count('Messages', outbox.messages),
  measure('Lag', outbox.lagMs, LAG_MS_WARNING, duration),
  { ...count('Consumers', outbox.consumers), tone: outbox.consumers === 0 && outbox.messages > 0 ? 'warn' : 'plain' },
];

export const sagaFigures = (sagas: SagaSummary): Figure[] => [
  count('In progress', sagas.inProgress),
  count('Stuck', sagas.stuck, 'warn'),
  count('Finished', sagas.finished),
  measure('Longest wait', sagas.ageMs, AGE_MS_WARNING, duration),
  count('Idle workers', sagas.idleWorkers),
];

export const readGroup = (name: string): Promise<InspectedGroup> => inspectGroup(reader, new Layout(name));

const load = (value: number | undefined): Child => (value === undefined ? quiet('–') : compact(value));
const idLink = (folder: string, id: string): Child =>
  link('keys', { key: textOf(utf8Of(`${folder}/${id}`)) }, keyText(utf8Of(id)));
const command = (line: string): Child => h('code', {}, `kvctl ${line}`);

const heading = (kind: string, name: string, figures: readonly Figure[]): Child => [
  h('h2', {}, `${kind} `, keyText(utf8Of(name))),
  tiles(figures.map((figure) => tile(figure.name, figure.text, undefined, figure.tone))),
];

const isOwned = ({ state }: ResourceStatus): boolean => state === 'owned';

async function groupPage(name: string, params: URLSearchParams): Promise<Child> {
  const group = await readGroup(name);
  const highest = Math.max(0, ...group.workers.map((worker) => worker.load ?? 0));
  const ordered = group.resources.toSorted((a, b) => +isOwned(a) - +isOwned(b) || (b.load ?? 0) - (a.load ?? 0));
  const { shown, pager } = paged('recipes', params, ordered, PAGE_RESOURCES);
  const rows = await Promise.all(shown.map(async (one) => ({ ...one, since: await ownedSince(one.owner?.token) })));
  const hasLanes = group.resources.some(({ id }) => isLane(id));
  const selected = params.get('resource');
  const whyLink = (resource: string): Child =>
    link('recipes', { ...Object.fromEntries(params), resource }, 'why it moved');
  const tones = { active: 'good', joining: 'plain', draining: 'warn', failing: 'bad' } as const;
  return [
    heading('Ownership group', name, [...groupFigures(group), ...(group.service ? serviceFigures(group.service) : [])]),
    selected !== null && h('div', { id: 'owners', tabindex: -1 }, await ownerHistory(name, selected)),
    group.service && cellCalls(group.service),
    card(
      'Workers',
      group.workers.length === 0
        ? note('No worker has joined.')
        : table({ label: 'Workers', keyOf: ({ lease }) => String(lease), isStacked: true }, group.workers, [
            {
              name: 'Name',
              isWide: true,
              cell: (one) => [storedText(one.name), one.isCoordinator && quiet(' coordinator')],
            },
            { name: 'State', cell: ({ state }) => badge(tones[state], state) },
            { name: 'Resources', isNumber: true, cell: ({ resources }) => whole(resources) },
            { name: 'Load', isNumber: true, cell: (one) => load(one.load) },
            highest > 0 && { name: 'Share', isExtra: true, cell: (one) => bar((one.load ?? 0) / highest) },
            { name: 'Weight', isNumber: true, isExtra: true, cell: ({ weight }) => whole(weight) },
            { name: 'Zone', isExtra: true, cell: ({ zone }) => storedText(zone) },
            { name: 'Address', isExtra: true, cell: ({ address }) => storedText(address) },
            { name: 'Lease', isExtra: true, cell: ({ lease }) => leaseLink(String(lease)) },
          ]),
      footnote('To move the resources of a worker, run ', command('ownership drain'), '.'),
    ),
    shown.length > 0 &&
      card(
        `${hasLanes ? 'Lanes' : 'Resources'}: the unowned first, then by load`,
        table({ label: 'Resources', keyOf: ({ id }) => id, isStacked: true }, rows, [
          { name: 'Resource', isWide: true, cell: ({ id }) => keyText(utf8Of(id)) },
          { name: 'State', cell: (one) => (isOwned(one) ? one.state : badge('bad', one.state)) },
          { name: 'Worker', cell: ({ owner, worker }) => storedText(owner?.name ?? worker) },
          { name: 'Owner since', cell: ({ since }) => since },
          { name: 'History', cell: (one) => (isOwned(one) ? whyLink(one.id) : quiet('–')) },
          { name: 'Token', isNumber: true, cell: ({ owner }) => owner?.token ?? quiet('–') },
          { name: 'Load', isNumber: true, cell: (one) => load(one.load) },
          shown.some(({ error }) => error !== undefined) && {
            name: 'Error',
            isWide: true,
            cell: ({ error }) => storedText(error),
          },
        ]),
        pager,
        hasLanes &&
          footnote('Each cell belongs to one lane. To find it, run ', command('ownership owners GROUP CELL'), '.'),
      ),
  ];
}

async function queuePage(name: string): Promise<Child> {
  const queue = await readQueue(reader, name);
  const letters: DeadLetter[] = [];
  for await (const letter of readDeadLetters(reader, name)) if (letters.push(letter) === DEAD_LETTERS_SHOWN) break;
  return [
    heading('Queue', name, queueFigures(queue)),
    letters.length > 0 &&
      card(
        queue.dead > letters.length ? `The first ${letters.length} dead letters` : 'Dead letters',
        table({ label: 'Dead letters', keyOf: ({ id }) => id, isStacked: true }, letters, [
          { name: 'ID', isWide: true, cell: ({ id }) => idLink(`${name}/${DATA}`, id) },
          { name: 'Attempts', isNumber: true, cell: ({ attempts }) => whole(attempts) },
          { name: 'Last error', isWide: true, cell: ({ error }) => storedText(error) },
          { name: 'Value', isWide: true, cell: ({ value }) => storedText(JSON.stringify(value)) },
        ]),
        footnote('Fix the cause, and run ', command('queue retry'), ' or ', command('queue discard'), '.'),
      ),
  ];
}

async function outboxPage(name: string): Promise<Child> {
  const outbox = await readOutbox(reader, name);
  return [
    heading('Outbox', name, outboxFigures(outbox)),
    outbox.oldest !== undefined &&
      card(
        'Oldest message',
        h('p', {}, idLink(`${name}/${MESSAGES}`, outbox.oldest)),
        footnote('If it can never be delivered, run ', command('outbox discard'), '.'),
      ),
  ];
}

async function sagaPage(name: string): Promise<Child> {
  const sagas = await readSagas(reader, name);
  const { stuck, firstStuck } = sagas;
  return [
    heading('Saga', name, sagaFigures(sagas)),
    firstStuck.length > 0 &&
      card(
        stuck > firstStuck.length ? `The first ${firstStuck.length} stuck sagas` : 'Stuck sagas',
        table({ label: 'Stuck sagas', keyOf: ({ id }) => id, isStacked: true }, firstStuck, [
          { name: 'ID', isWide: true, cell: ({ id }) => idLink(`${name}/${RECORDS}`, id) },
          { name: 'Step', cell: ({ step }) => storedText(step) },
          { name: 'Compensation error', isWide: true, cell: ({ compensationError }) => storedText(compensationError) },
          { name: 'First error', isWide: true, cell: ({ error }) => storedText(error) },
        ]),
        footnote('Fix the cause, and run ', command('saga retry'), '.'),
      ),
  ];
}

export const DETAILS: Readonly<Record<Recipe['kind'], (name: string, params: URLSearchParams) => Promise<Child>>> = {
  ownership: groupPage,
  queue: queuePage,
  outbox: outboxPage,
  saga: sagaPage,
};
