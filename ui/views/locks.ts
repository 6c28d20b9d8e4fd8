// The Locks view: the holders and waiters of locks, semaphores and elections.

import { GROUP_SEGMENT } from '../../src/client/recipes/ownership/layout.js';
import { type Access, homeOf, readableUnder, readsAllUnder } from '../api/access.js';
import { timeOf } from '../api/kv.js';
import { type Lock, lockSearch, locksNamed } from '../api/locks.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import {
  badge,
  card,
  footnote,
  keyText,
  leaseLink,
  link,
  note,
  paged,
  prefixIn,
  quiet,
  scopeNote,
  searchForm,
  toolbar,
} from '../components/widgets.js';
import { type Bytes, excerptOf, parseText, textOf } from '../model/bytes.js';
import { moment, plural, whole } from '../model/format.js';
import type { Candidate, Queue } from '../model/queue.js';
import type { Page, View } from '../shell/view.js';

const PAGE_LOCKS = 25;
const PAGE_CANDIDATES = 20;
const CANDIDATES_IN_ROW = 2;
const VALUE_BYTES_SHOWN = 60;
const TOO_MANY = 'too many keys under this name to find the holder';

/** A candidate in an election has a name. All others are known only by their lease. */
const who = ({ kind }: Queue, { value, lease }: Candidate): Child =>
  kind === 'election' && value !== '' ? h('span', {}, excerptOf(value, VALUE_BYTES_SHOWN)) : leaseLink(lease);

function several(queue: Queue, candidates: readonly Candidate[]): Child {
  const more =
    candidates.length > CANDIDATES_IN_ROW && quiet(`and ${whole(candidates.length - CANDIDATES_IN_ROW)} more`);
  return h(
    'span',
    { class: 'lines' },
    candidates.slice(0, CANDIDATES_IN_ROW).map((candidate) => who(queue, candidate)),
    more,
  );
}

/** Only a whole queue tells who holds the lock. */
const readsQueue = (access: Access, name: Bytes): boolean => readsAllUnder(access, `${name}/`);

/** The workers of an ownership group have keys like those of an election. The Recipes view shows them. */
const isOfGroup = (name: Bytes): boolean => name.includes(`/${GROUP_SEGMENT}/`);

function lockList({ params, access }: Page, prefix: Bytes): () => Promise<Child> {
  const spans = readableUnder(access, prefix);
  const search = lockSearch(spans, access.isRoot);
  const ofQueue =
    (cell: (queue: Queue) => Child) =>
    ({ queue }: Lock) =>
      queue && cell(queue);
  return async () => {
    if (spans.length === 0) return note('Your roles do not allow you to read keys with this prefix.');
    const found = await search();
    const names = found.names.filter((name) => readsQueue(access, name) && !isOfGroup(name));
    const { shown, pager } = paged('locks', params, names, PAGE_LOCKS);
    const held = (await locksNamed(shown)).filter(({ queue }) => queue?.holders.length !== 0);
    return card(
      names.length === 1 ? '1 lock or election' : `${whole(names.length)} locks and elections`,
      held.length > 0 &&
        table({ label: 'Locks and elections', keyOf: ({ name }) => btoa(name), isStacked: true }, held, [
          { name: 'Name', isWide: true, cell: ({ name }) => link('locks', { name: textOf(name) }, keyText(name)) },
          { name: 'Kind', cell: ofQueue(({ kind }) => kind) },
          {
            name: 'Held by',
            cell: ({ queue }) => (queue === undefined ? quiet(TOO_MANY) : several(queue, queue.holders)),
          },
          { name: 'Token', isNumber: true, cell: ofQueue(({ holders }) => holders[0]?.token) },
          { name: 'Waiting', isNumber: true, cell: ofQueue(({ waiters }) => whole(waiters.length)) },
          {
            name: 'Next',
            isExtra: true,
            cell: ofQueue((queue) => (queue.waiters[0] === undefined ? quiet('–') : who(queue, queue.waiters[0]))),
          },
        ]),
      pager,
      found.among !== undefined &&
        footnote(`The search covered ${found.among}. Enter a longer prefix to find other locks.`),
    );
  };
}

function oneLock({ params, access }: Page, name: Bytes): () => Promise<Child> {
  let times = new Map<number, number | undefined>();
  return async () => {
    if (!readsQueue(access, name))
      return card(keyText(name), note('Your roles do not allow you to read the keys of this lock.'));
    const queue = (await locksNamed([name]))[0]?.queue;
    if (queue === undefined) return card(keyText(name), note(`There are ${TOO_MANY}.`));
    if (queue.holders.length === 0) return card(keyText(name), note('Nobody holds this lock or waits for it.'));
    const { shown, pager } = paged('locks', params, [...queue.holders, ...queue.waiters], PAGE_CANDIDATES);
    times = new Map(
      await Promise.all(shown.map(async ({ token }) => [token, times.get(token) ?? (await timeOf(token))] as const)),
    );
    const stateOf = (candidate: Candidate): Child =>
      queue.holders.includes(candidate)
        ? badge('good', 'holds')
        : `waits, number ${whole(queue.waiters.indexOf(candidate) + 1)}`;
    return card(
      keyText(name),
      h(
        'p',
        { class: 'quiet' },
        `Kind: ${queue.kind}. ${plural(queue.holders.length, 'holder')}, ${plural(queue.waiters.length, 'waiter')}.`,
      ),
      table({ label: 'Holders and waiters', keyOf: ({ key }) => btoa(key), isStacked: true }, shown, [
        { name: 'State', cell: stateOf },
        { name: 'Lease', cell: ({ lease }) => leaseLink(lease) },
        { name: 'Token', isNumber: true, cell: ({ token }) => token },
        {
          name: 'Arrived',
          cell: ({ token }) => (times.get(token) === undefined ? quiet('–') : moment(times.get(token))),
        },
        { name: 'Value', isWide: true, cell: ({ value }) => (value === '' ? quiet('–') : keyText(value)) },
      ]),
      pager,
    );
  };
}

export const locks: View = {
  name: 'locks',
  title: 'Locks',
  everyMs: 3_000,
  open(page) {
    const name = page.params.get('name');
    const prefix = prefixIn(page.params, homeOf(page.access));
    const content = name === null ? lockList(page, prefix) : oneLock(page, parseText(name));
    return async () =>
      page.render(
        toolbar(
          name !== null && link('locks', {}, 'All locks'),
          searchForm('locks', 'prefix', 'Lock name prefix', textOf(prefix)),
        ),
        scopeNote(page.access),
        await content(),
      );
  },
};
