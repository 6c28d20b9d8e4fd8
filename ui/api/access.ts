// What the user may read and edit. The server enforces permissions; the page knows them to ask only for what it can get.

import { type Bytes, clip, folderOf, fromBase64, merge, type Span, spanOf, under } from '../model/bytes.js';
import { cached, call, session } from './gateway.js';
import { status } from './status.js';

export interface Access {
  /** True also if authentication is disabled. */
  readonly isRoot: boolean;
  /** Sorted and disjoint. */
  readonly readable: readonly Span[];
  /** Writable, and also readable, which the check of a revision needs. */
  readonly editable: readonly Span[];
}

interface Role {
  readonly perm?: readonly { readonly permType?: string; readonly key?: string; readonly range_end?: string }[];
}

const AGE_MS_MAX = 30_000;
const EVERYTHING: Access = { isRoot: true, readable: [under('')], editable: [under('')] };

export const access: () => Promise<Access> = cached(AGE_MS_MAX, async () => {
  const name = session()?.user;
  if (name === undefined || !status().isAuthEnabled) return EVERYTHING;
  const { roles = [] } = await call<{ readonly roles?: readonly string[] }>('auth/user/get', { name });
  if (roles.includes('root')) return EVERYTHING;
  const granted = await Promise.all(roles.map((role) => call<Role>('auth/role/get', { role })));
  const spansExcept = (type: string): Span[] =>
    merge(
      granted
        .flatMap(({ perm = [] }) => perm)
        .filter(({ permType = 'READ' }) => permType !== type)
        .map(({ key, range_end }) => spanOf(fromBase64(key), fromBase64(range_end))),
    );
  const readable = spansExcept('WRITE');
  return { isRoot: false, readable, editable: spansExcept('READ').flatMap((span) => clip(readable, span)) };
});

export const readableUnder = ({ readable }: Access, prefix: Bytes): Span[] => clip(readable, under(prefix));

export function readsAllUnder(access: Access, prefix: Bytes): boolean {
  const [span] = readableUnder(access, prefix);
  const all = under(prefix);
  return span?.start === all.start && span.end === all.end;
}

export const mayRead = ({ readable }: Access, key: Bytes): boolean => clip(readable, spanOf(key, '')).length > 0;

export const mayEdit = ({ editable }: Access, key: Bytes): boolean => clip(editable, spanOf(key, '')).length > 0;

export const readsEverything = ({ readable: [first] }: Access): boolean =>
  first?.start === '' && first.end === undefined;

/** The deepest folder that contains all keys that the user may read. Views start there. */
export function homeOf({ readable }: Access): Bytes {
  const last = readable.at(-1);
  let home = folderOf(readable[0]?.start ?? '');
  const containsAll = (): boolean => {
    const { end } = under(home);
    return end === undefined || (last?.end !== undefined && last.end <= end);
  };
  while (!containsAll()) home = folderOf(home.slice(0, -1));
  return home;
}
