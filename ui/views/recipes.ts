// The Recipes view: the ownership groups, queues, outboxes and sagas under a prefix, with what needs attention in each.

import { readOutbox } from '../../src/client/recipes/outbox/status.js';
import { readQueue } from '../../src/client/recipes/queue/status.js';
import { readSagas } from '../../src/client/recipes/saga/status.js';
import type { Found, Recipe } from '../../src/client/recipes/status/search.js';
import { homeOf, readsAllUnder } from '../api/access.js';
import { reader, searchRecipes } from '../api/recipes.js';
import type { Child } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  badge,
  card,
  footnote,
  keyText,
  link,
  note,
  paged,
  prefixIn,
  scopeNote,
  searchForm,
  toolbar,
} from '../components/widgets.js';
import { type Bytes, fromArray, textOf, utf8Of } from '../model/bytes.js';
import type { Page, View } from '../shell/view.js';
import {
  DETAILS,
  type Figure,
  groupFigures,
  outboxFigures,
  queueFigures,
  readGroup,
  sagaFigures,
} from './recipe-detail.js';

const PAGE_RECIPES = 20;
const SKIPPED_SHOWN = 10;
const SEARCH_EVERY_MS = 60_000;

const KINDS: Readonly<Record<Recipe['kind'], readonly [title: string, read: (name: string) => Promise<Figure[]>]>> = {
  ownership: ['Ownership groups', (name) => readGroup(name).then(groupFigures)],
  queue: ['Queues', (name) => readQueue(reader, name).then(queueFigures)],
  outbox: ['Outboxes', (name) => readOutbox(reader, name).then(outboxFigures)],
  saga: ['Sagas', (name) => readSagas(reader, name).then(sagaFigures)],
};

const cellOf = ({ text, tone }: Figure): Child => (tone === 'plain' ? text : badge(tone, text));

async function tableOf(kind: Recipe['kind'], shown: readonly Recipe[]): Promise<Child> {
  const [title, read] = KINDS[kind];
  const names = shown.filter((recipe) => recipe.kind === kind).map(({ name }) => name);
  const rows = await Promise.all(names.map(async (name) => ({ name, figures: await read(name) })));
  type Row = (typeof rows)[number];
  const columns = rows[0]?.figures.map(({ name }, i) => ({
    name,
    isNumber: true,
    cell: ({ figures }: Row) => cellOf(figures[i] as Figure),
  }));
  if (columns === undefined) return undefined;
  const nameOf = ({ name }: Row): Child => link('recipes', { [kind]: name }, keyText(utf8Of(name)));
  return card(
    title,
    table({ label: title, keyOf: ({ name }) => name, isStacked: true }, rows, [
      { name: 'Name', isWide: true, cell: nameOf },
      ...columns,
    ]),
  );
}

function recipeList({ params, access }: Page, prefix: Bytes): () => Promise<Child> {
  let found: (Found & { readonly atMs: number }) | undefined;
  return async () => {
    if (found === undefined || performance.now() - found.atMs > SEARCH_EVERY_MS)
      found = { ...(await searchRecipes(access, prefix)), atMs: performance.now() };
    const { shown, pager } = paged('recipes', params, found.recipes, PAGE_RECIPES);
    const skipped = found.skipped.slice(0, SKIPPED_SHOWN).map(fromArray);
    return [
      shown.length === 0 && card(undefined, note('No ownership groups, queues, outboxes or sagas were found.')),
      await Promise.all((Object.keys(KINDS) as Recipe['kind'][]).map((kind) => tableOf(kind, shown))),
      pager,
      skipped.length > 0 &&
        footnote(
          'Only the first keys were searched under ',
          skipped.map((folder) => [
            link('recipes', { prefix: textOf(folder) }, folder ? keyText(folder) : 'the root'),
            ' ',
          ]),
          found.skipped.length > SKIPPED_SHOWN && 'and others ',
          '– enter a longer prefix to find recipes there.',
        ),
    ];
  };
}

function oneRecipe(page: Page, kind: Recipe['kind']): () => Promise<Child> {
  const name = page.params.get(kind) ?? '';
  return async () =>
    readsAllUnder(page.access, utf8Of(`${name}/`))
      ? DETAILS[kind](name, page.params)
      : card(keyText(utf8Of(name)), note('Your roles do not allow you to read the keys of this recipe.'));
}

export const recipes: View = {
  name: 'recipes',
  title: 'Recipes',
  everyMs: 5_000,
  open(page) {
    const kind = (Object.keys(KINDS) as Recipe['kind'][]).find((one) => page.params.has(one));
    const prefix = prefixIn(page.params, homeOf(page.access));
    const content = kind === undefined ? recipeList(page, prefix) : oneRecipe(page, kind);
    let movesFocus = page.isNavigation;
    return async () => {
      page.render(
        toolbar(
          kind !== undefined && link('recipes', {}, 'All recipes'),
          searchForm('recipes', 'prefix', 'Recipe name prefix', textOf(prefix)),
        ),
        scopeNote(page.access),
        await content(),
      );
      // The history of a resource appears above the long list in which it was selected.
      if (movesFocus) document.getElementById('owners')?.focus();
      movesFocus = false;
    };
  },
};
