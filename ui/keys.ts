// The Keys view: lists keys and shows their earlier versions.

import { type KeyValue, textOf } from './api.js';
import { h, prefixForm, table, whole } from './dom.js';
import { list, read } from './read.js';
import { onlyLast, type View } from './view.js';

const KEYS_MAX = 200;
const VERSIONS_MAX = 20;

/** Returns a key's versions, newest first, back to its creation or the last compaction and at most `VERSIONS_MAX`. */
async function versionsOf(key: string): Promise<KeyValue[]> {
  const versions: KeyValue[] = [];
  let revision = 0;
  while (versions.length < VERSIONS_MAX) {
    const response = await read({ key, revision: String(revision) }).catch(() => undefined);
    const kv = response?.kvs?.[0];
    if (kv === undefined) break;
    versions.push(kv);
    revision = Number(kv.mod_revision) - 1;
    if (kv.create_revision === kv.mod_revision || revision < 1) break;
  }
  return versions;
}

function showHistory(place: HTMLElement, key: string, versions: readonly KeyValue[]): void {
  place.replaceChildren(
    h('h2', {}, textOf(key)),
    ...(versions.length === 0 ? [h('p', {}, 'This key no longer exists.')] : []),
    table(
      'Versions',
      [{ name: 'Revision', isNumber: true }, { name: 'Version', isNumber: true }, { name: 'Value' }],
      versions.map((kv) => [whole(kv.mod_revision), whole(kv.version), h('pre', {}, textOf(kv.value))]),
    ),
  );
  place.focus({ preventScroll: true });
  place.scrollIntoView({ block: 'nearest' });
}

async function show(place: HTMLElement, signal: AbortSignal): Promise<void> {
  const found = h('div');
  const history = h('section', { tabindex: '-1', 'aria-label': 'History of a key' });
  const lastKeys = onlyLast();
  const lastVersions = onlyLast();
  const open = (key: string) => async () => {
    const versions = await lastVersions(versionsOf(key));
    if (versions !== undefined) showHistory(history, key, versions);
  };
  const loadKeys = async (prefix: string): Promise<void> => {
    const response = await lastKeys(list(prefix, { keys_only: true, limit: KEYS_MAX }));
    if (response === undefined || signal.aborted) return;
    const { kvs = [], count } = response;
    const shown =
      kvs.length < Number(count ?? 0) ? `the first ${kvs.length} of ${whole(count)} keys` : `${whole(count)} keys`;
    found.replaceChildren(
      h('p', { role: 'status' }, shown),
      table(
        'Keys',
        [{ name: 'Key' }, { name: 'Mod revision', isNumber: true }, { name: 'Version', isNumber: true, isExtra: true }],
        kvs.map((kv) => [
          h('button', { class: 'plain', click: open(kv.key) }, h('code', {}, textOf(kv.key))),
          whole(kv.mod_revision),
          whole(kv.version),
        ]),
      ),
    );
  };
  const failed = (error: Error): void => found.replaceChildren(h('p', { class: 'bad' }, error.message));
  const form = prefixForm('Key prefix', '', (prefix) => void loadKeys(prefix).catch(failed));
  place.replaceChildren(form, h('div', { class: 'columns' }, found, history));
  await loadKeys('').catch(failed);
}

export const keys: View = { name: 'keys', title: 'Keys', show };
