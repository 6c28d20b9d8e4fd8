// `kvctl queue`.

import type { DeadLetter, Queue } from '../../../../src/client/index.js';
import type { ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { changeEach, limited, onRecipe, print, warnIfNoKeys } from './command.js';
import { queueRecord } from './records.js';

export const status = onRecipe(async (target) => {
  const { context, client, name } = target;
  await warnIfNoKeys(target, 'queue');
  await print(context, '', { title: 'queues', records: [queueRecord(name, await client.queue.open(name).status())] });
});

const letterRecord = ({ id, attempts, error = '', value }: DeadLetter): ReportRecord => [
  ['id', id],
  ['attempts', attempts],
  ['error', error],
  ['value', JSON.stringify(value) ?? ''],
];

export const dead = onRecipe(async (target) => {
  const { context, client, name } = target;
  await warnIfNoKeys(target, 'queue');
  const letters = await limited(context, client.queue.open(name).deadLetters());
  await print(context, 'No dead letters.', { title: 'dead_letters', records: letters.map(letterRecord) });
});

const onDeadLetters = (done: string, apply: (queue: Queue, id: string) => Promise<boolean>): Run =>
  onRecipe((target) => {
    const queue = target.client.queue.open(target.name);
    const selection = [
      '--all',
      target.context.options<{ all: boolean }>().all ? queue.deadLetters() : undefined,
    ] as const;
    return changeEach(target, {
      kind: 'queue',
      done,
      expected: 'a dead letter',
      selection,
      apply: (id) => apply(queue, id),
    });
  });

export const retry = onDeadLetters('retried', (queue, id) => queue.requeue(id));
export const discard = onDeadLetters('discarded', (queue, id) => queue.discard(id));
