// `kvctl saga`.

import type { SagaRecords, SagaState, SagaStatus } from '../../../../src/client/index.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import { changeEach, limited, onRecipe, print, warnIfNoKeys } from './command.js';
import { sagaRecord } from './records.js';

const ENDED: readonly SagaState[] = ['completed', 'compensated', 'stuck'];

const runRecord = ({ id, state, step = '', error = '', compensationError = '' }: SagaStatus): ReportRecord => [
  ['id', id],
  ['state', state],
  ['step', step],
  ['error', error],
  ['compensation_error', compensationError],
];

function stateFlag(context: Context, allowed: readonly SagaState[]): SagaState | undefined {
  const { state } = context.options<{ state: string }>();
  if (state === '') return undefined;
  return allowed.find((one) => one === state) ?? refuse(`--state must be one of ${allowed.join(', ')}`);
}

async function* inState(sagas: SagaRecords, state: SagaState | undefined): AsyncGenerator<SagaStatus> {
  for await (const saga of sagas.list()) if (state === undefined || saga.state === state) yield saga;
}

export const status = onRecipe(async (target) => {
  const { context, client, name } = target;
  await warnIfNoKeys(target, 'saga');
  const summary = await client.saga.open(name).summary();
  const stuck = { title: 'stuck', records: summary.firstStuck.map(runRecord) };
  await print(context, '', { title: 'sagas', records: [sagaRecord(name, summary)] }, stuck);
});

export const list = onRecipe(async (target) => {
  const { context, client, name } = target;
  const state = stateFlag(context, ['running', 'compensating', ...ENDED]);
  await warnIfNoKeys(target, 'saga');
  const sagas = await limited(context, inState(client.saga.open(name), state));
  await print(context, `No ${state ? `${state} ` : ''}sagas.`, { title: 'sagas', records: sagas.map(runRecord) });
});

export const retry = onRecipe((target) => {
  const sagas = target.client.saga.open(target.name);
  const stuck = target.context.options<{ all: boolean }>().all ? inState(sagas, 'stuck') : undefined;
  const apply = (id: string) => sagas.retry(id);
  return changeEach(target, {
    kind: 'saga',
    done: 'retried',
    expected: 'a stuck saga',
    selection: ['--all', stuck],
    apply,
  });
});

export const discard = onRecipe((target) => {
  const sagas = target.client.saga.open(target.name);
  const state = stateFlag(target.context, ENDED);
  const selection = ['--state', state && inState(sagas, state)] as const;
  const expected = 'a completed, compensated or stuck saga';
  return changeEach(target, {
    kind: 'saga',
    done: 'discarded',
    expected,
    selection,
    apply: (id) => sagas.forget(id, state && { state }),
  });
});
