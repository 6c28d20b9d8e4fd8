// `kvctl outbox`.

import { changeEach, onRecipe, print } from './command.js';
import { outboxRecord } from './records.js';

export const status = onRecipe(async ({ context, client, name }) => {
  const records = [outboxRecord(name, await client.outbox.open(name).status())];
  await print(context, '', { title: 'outboxes', records });
}, 'outbox');

export const discard = onRecipe((target) => {
  const outbox = target.client.outbox.open(target.name);
  return changeEach(target, { done: 'discarded', expected: 'a message', apply: (id) => outbox.discard(id) });
}, 'outbox');
