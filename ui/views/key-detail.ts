// One key: its value, its history, and what each version changed.

import type { Access } from '../api/access.js';
import { Compacted } from '../api/gateway.js';
import type { KeyValue } from '../api/kv.js';
import { keyAt, type Version, type Versions, versionsOf } from '../api/versions.js';
import { type Child, h } from '../components/dom.js';
import { table } from '../components/table.js';
import { diffBlock, downloadButton, valueBlock } from '../components/value.js';
import { badge, card, facts, footnote, leaseLink, link, note, quiet, tabs, toolbar } from '../components/widgets.js';
import { type Bytes, fromBase64, textOf } from '../model/bytes.js';
import { moment, num, whole } from '../model/format.js';
import { type Params, urlOf } from '../shell/url.js';
import { editButtons } from './key-editor.js';

/** Reading a revision that a compaction has removed is an ordinary outcome here. */
const orCompacted = (read: Promise<KeyValue | undefined>): Promise<KeyValue | undefined | 'compacted'> =>
  read.catch((error: unknown) => (error instanceof Compacted ? 'compacted' : Promise.reject(error)));

function revisionIn(params: URLSearchParams, name: string): number {
  const text = params.get(name) ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

function changeOf({ kv }: Version): Child {
  if (kv === undefined) return badge('bad', 'deleted');
  return kv.version === '1' ? badge('good', 'created') : `version ${whole(kv.version)}`;
}

function history({ versions, rest }: Versions, selected: number, base: Params): Child {
  const to = (params: Params, text: Child): HTMLElement => link('keys', { ...base, ...params }, text);
  const classOf = ({ revision }: Version): string | undefined => (revision === selected ? 'selected' : undefined);
  const compare = ({ revision }: Version): Child =>
    revision === selected
      ? quiet('shown')
      : to({ revision: Math.max(revision, selected), against: Math.min(revision, selected), show: 'diff' }, 'compare');
  return [
    h('h3', {}, 'History'),
    table({ label: 'History', keyOf: ({ revision }) => String(revision), classOf }, versions, [
      { name: 'Revision', isNumber: true, cell: ({ revision }) => to({ revision }, revision) },
      { name: 'Change', cell: changeOf },
      {
        name: 'Time',
        isWide: true,
        cell: ({ timeMs }) => (timeMs === undefined ? quiet('–') : h('time', {}, moment(timeMs))),
      },
      { name: 'Difference', cell: compare },
    ]),
    h(
      'p',
      { class: 'pager' },
      base['upto'] !== undefined && to({ upto: undefined }, 'Newest versions'),
      rest === 'more' && to({ upto: num(versions.at(-1)?.revision) - 1 }, 'Older versions'),
    ),
    rest === 'compacted' && footnote('Any older versions have been compacted.'),
  ];
}

async function difference(key: Bytes, kv: KeyValue | undefined, against: number): Promise<Child> {
  const before = against < 1 ? undefined : await orCompacted(keyAt(key, against));
  if (before === 'compacted')
    return note('The earlier version has been compacted, so there is nothing to compare with.');
  return [
    h(
      'p',
      { class: 'quiet' },
      before === undefined ? 'The key did not exist before.' : `Compared with revision ${before.mod_revision}`,
    ),
    diffBlock(fromBase64(before?.value), fromBase64(kv?.value)),
  ];
}

/** `listParams` are the parameters of the list beside the key, which its links keep. */
export async function keyDetail(
  access: Access,
  key: Bytes,
  params: URLSearchParams,
  listParams: Params,
): Promise<Child> {
  const title = h('code', {}, textOf(key));
  const upTo = revisionIn(params, 'upto');
  const versions = await versionsOf(key, upTo);
  const selected = revisionIn(params, 'revision') || versions.versions[0]?.revision;
  if (selected === undefined)
    return card(title, note('This key does not exist, and no earlier version of it is stored.'));
  const readable = (revision: number): number =>
    versions.versions.find((one) => one.revision === revision)?.readAt ?? revision;
  const kv = await orCompacted(keyAt(key, readable(selected)));
  const isDiff = params.get('show') === 'diff';
  const base = { ...listParams, key: textOf(key), upto: upTo || undefined, show: isDiff ? 'diff' : undefined };
  const past = history(versions, selected, base);
  if (kv === 'compacted') return card(title, note(`Revision ${selected} has been compacted.`), past);
  const against = readable(revisionIn(params, 'against')) || num(kv?.mod_revision ?? selected) - 1;
  const tab = (text: string, show: string | undefined) =>
    [
      text,
      urlOf('keys', { ...base, revision: params.get('revision') ?? undefined, show }),
      isDiff === (show !== undefined),
    ] as const;
  const isNewest = upTo === 0 && selected === versions.versions[0]?.revision;
  const value = fromBase64(kv?.value);
  return card(
    title,
    kv !== undefined &&
      facts({
        Version: whole(kv.version),
        'Modified at revision': kv.mod_revision,
        'Created at revision': kv.create_revision,
        Lease: kv.lease !== undefined && leaseLink(kv.lease),
      }),
    toolbar(
      tabs('Show', [tab('Value', undefined), tab('Difference', 'diff')]),
      kv !== undefined && downloadButton(value, `value-${kv.mod_revision}`),
      kv !== undefined && isNewest && editButtons(access, kv),
    ),
    isDiff && (await difference(key, kv, against)),
    !isDiff &&
      (kv === undefined
        ? note(`The key does not exist at revision ${selected}. Select an earlier version to see its value.`)
        : valueBlock(value)),
    past,
  );
}
