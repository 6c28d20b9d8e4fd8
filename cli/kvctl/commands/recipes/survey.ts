// Finds recipes and reads them all, for `recipe list` and `recipe export`.

import type { Connection } from '../../../../src/client/connection/connection.js';
import {
  type Client,
  type OutboxStatus,
  prefixRange,
  type QueueStatus,
  type SagaSummary,
} from '../../../../src/client/index.js';
import type { InspectedGroup } from '../../../../src/client/recipes/service/status/status.js';
import { readerOf } from '../../../../src/client/recipes/shared/connection-reader.js';
import { findRecipes, type Recipe } from '../../../../src/client/recipes/status/search.js';
import type { Run } from '../../syntax/command-spec.js';
import { toBytes } from '../../text.js';
import { fail, inspect, print, reporting } from './command.js';
import { gapOf, groupRecord, outboxRecord, queueRecord, sagaRecord, serviceRecords } from './records.js';

/** The status of each recipe, by name. */
export class Survey {
  readonly groups = new Map<string, InspectedGroup>();
  readonly queues = new Map<string, QueueStatus>();
  readonly outboxes = new Map<string, OutboxStatus>();
  readonly sagas = new Map<string, SagaSummary>();
}

export interface Searched {
  readonly recipes: readonly Recipe[];
  /** A sentence, if the search was incomplete. */
  readonly warning: string | undefined;
}

const SKIPPED_SHOWN = 10;

/** `prefixes` are byte strings. Without any, it searches all keys. */
export async function search(connection: Connection, prefixes: readonly string[]): Promise<Searched> {
  const recipes = new Map<string, Recipe>();
  const skipped: string[] = [];
  for (const prefix of (prefixes.length === 0 ? [''] : prefixes).map(toBytes)) {
    const found = await findRecipes(readerOf(connection, {}), prefix, [prefixRange(prefix)]);
    for (const recipe of found.recipes) recipes.set(`${recipe.kind} ${recipe.name}`, recipe);
    skipped.push(...found.skipped.map((folder) => JSON.stringify(Buffer.from(folder).toString())));
  }
  const more = skipped.length > SKIPPED_SHOWN ? ` and ${skipped.length - SKIPPED_SHOWN} more` : '';
  const warning = `only the first keys were searched under ${skipped.slice(0, SKIPPED_SHOWN).join(', ')}${more}; give longer prefixes to find recipes there`;
  return { recipes: [...recipes.values()], warning: skipped.length > 0 ? warning : undefined };
}

export async function survey(connection: Connection, client: Client, recipes: readonly Recipe[]): Promise<Survey> {
  const all = new Survey();
  for (const { kind, name } of recipes) {
    if (kind === 'ownership') all.groups.set(name, await inspect(connection, name));
    else if (kind === 'queue') all.queues.set(name, await client.queue.open(name).status());
    else if (kind === 'outbox') all.outboxes.set(name, await client.outbox.open(name).status());
    else all.sagas.set(name, await client.saga.open(name).summary());
  }
  return all;
}

/** A sentence for each service whose waiting calls could not be read. */
export const gapsIn = (groups: Survey['groups']): string[] =>
  [...groups].flatMap(([name, group]) => {
    const gap = gapOf(group);
    return gap === undefined ? [] : `some waiting calls of ${JSON.stringify(name)} may be missing: ${gap}`;
  });

export const list: Run = async (context, prefixes) => {
  const connection = await context.connection();
  const { recipes, warning } = await reporting(context, search(connection, prefixes));
  const { groups, queues, outboxes, sagas } = await reporting(
    context,
    survey(connection, await context.client(), recipes),
  );
  await print(
    context,
    'No recipes were found.',
    { title: 'groups', records: Array.from(groups, (one) => groupRecord(...one)) },
    { title: 'services', records: [...groups].flatMap((one) => serviceRecords(...one)) },
    { title: 'queues', records: Array.from(queues, (one) => queueRecord(...one)) },
    { title: 'outboxes', records: Array.from(outboxes, (one) => outboxRecord(...one)) },
    { title: 'sagas', records: Array.from(sagas, (one) => sagaRecord(...one)) },
  );
  const gaps = [...(warning === undefined ? [] : [warning]), ...gapsIn(groups)];
  if (gaps.length > 0) fail(`the list is incomplete: ${gaps.join('; ')}`);
};
