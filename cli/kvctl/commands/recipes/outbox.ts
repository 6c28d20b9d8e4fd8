// `kvctl outbox`.

import { changeEach, onRecipe, print, warnIfNoKeys } from './command.js';
import { outboxRecord } from './records.js';

export const status = onRecipe(async (target) => {
  const { context, client, name } = target;
  await warnIfNoKeys(target, 'outbox');
  const records = [outboxRecord(name, await client.outbox.open(name).status())];
  await print(context, '', { title: 'outboxes', records });
});

export const discard = onRecipe((target) => {
  const outbox = target.client.outbox.open(target.name);
  return changeEach(target, {
    kind: 'outbox',
    done: 'discarded',
    expected: 'a message',
    apply: (id) => outbox.discard(id),
  });
});
