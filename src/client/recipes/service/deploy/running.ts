// What the running programs of a service use, as far as the store shows it: the versions of its workers, and the recent requests of older callers.

import type { ClientEnvironment } from '../../../base/environment.js';
import { inBackground } from '../../../connection/direct-writes.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { decodeWorker, servesLanes } from '../../ownership/records.js';
import { textAfter } from '../../shared/reader.js';
import type { Definition } from '../definition.js';
import type { Expiry } from '../stored/expiry.js';
import { splitName } from '../stored/keys.js';
import type { Forms } from './forms.js';
import { type Description, digestOf } from './manifest.js';
import { aliasesOf, type Route } from './routes.js';

/** A request in a former name or shape counts as recent for this long, and up to 30 seconds more. */
const RECENT_SECONDS = 60;
const NOTE_EVERY_MS = 20_000;

/** A method or a collection, as a worker's record has it. */
export interface Published {
  readonly kind: 'method' | 'collection';
  readonly name: string;
  /** `NAME()` for a method, and `NAME` for a collection. The record also has it for each former name. */
  readonly labels: readonly string[];
  readonly forms: Forms;
}

export const publishedOf = ({ methods, forms }: Definition): Published[] => [
  ...Array.from(methods.values(), ({ name, names, forms }): Published => {
    return { kind: 'method', name, labels: names.map((one) => `${one}()`), forms };
  }),
  ...Array.from(forms, ([name, forms]): Published => ({ kind: 'collection', name, labels: [name], forms })),
];

/** It is the same only for workers with equal names, versions and schemas. */
export const labelOf = (description: Description): string => `/${digestOf(description)}`;

/** What a worker publishes about its service. Two versions of one service have at least one of these names in common. */
export const namesOf = (definition: Definition): string[] =>
  publishedOf(definition).flatMap(({ labels, forms: { oldestWritten, version } }) =>
    version === 1 ? labels : labels.flatMap((label) => [label, `${label}/${oldestWritten}-${version}`]),
  );

export interface RunningWorker {
  readonly name: string;
  /** See `namesOf`. */
  readonly service: readonly string[];
}

/** The oldest comes first. */
export async function readWorkers({ kv, layout }: GroupAccess, options: CallOptions): Promise<RunningWorker[]> {
  const { kvs } = await kv.prefix(layout.workers, options);
  return kvs
    .filter(({ lease, value }) => lease !== 0n && servesLanes(value))
    .sort((a, b) => a.createRevision - b.createRevision)
    .map(({ value }) => decodeWorker(value))
    .map(({ name, service = [] }) => ({ name, service }));
}

/** The versions that a worker writes. It is undefined if the worker has none of the labels. */
export function writtenBy(
  { service }: RunningWorker,
  { labels }: Pick<Published, 'labels'>,
): [oldest: number, newest: number] | undefined {
  const label = labels.findLast((one) => service.includes(one));
  if (label === undefined) return undefined;
  const versions = service.find((one) => one.startsWith(`${label}/`))?.slice(label.length + 1) ?? '1-1';
  return versions.split('-').map(Number) as [number, number];
}

/** The newest name and version that a request had. */
export interface FormerUse {
  readonly method: string;
  readonly version: number;
}

export async function readFormerUses({ kv, layout }: GroupAccess, options: CallOptions): Promise<FormerUse[]> {
  const { kvs } = await kv.prefix(layout.formerUses, { ...options, keysOnly: true });
  return kvs.map(({ key }) => {
    const [method, version] = splitName(textAfter(layout.formerUses, key));
    return { method, version: Number(version) };
  });
}

/** Lets a worker record that it still gets calls or sends which only `formerly` or `up` lets it run. */
export class FormerUses {
  readonly #access: GroupAccess & { readonly expiry: Expiry };
  readonly #environment: ClientEnvironment;
  readonly #notedMs = new Map<string, number>();

  constructor(access: GroupAccess & { readonly expiry: Expiry }) {
    this.#access = access;
    this.#environment = access.connection.environment;
  }

  note(route: Route, method: string, request: { readonly aliases?: unknown; readonly input?: unknown }): void {
    const { name, names, forms } = route;
    if (names.length === 1 && forms.version === 1) return;
    const newestName = aliasesOf(request).findLast((one) => names.includes(one)) ?? method;
    const version = forms.usableOf(request.input)?.version ?? forms.version;
    if (newestName === name && version === forms.version) return;
    const key = `${this.#access.layout.formerUses}${newestName}/${version}`;
    const nowMs = this.#environment.nowMs();
    if (nowMs - (this.#notedMs.get(key) ?? Number.NEGATIVE_INFINITY) < NOTE_EVERY_MS) return;
    this.#notedMs.set(key, nowMs);
    inBackground(() => this.#store(key)).catch((error: unknown) => {
      this.#access.expiry.recoversFrom(error);
      this.#notedMs.delete(key);
    });
  }

  async #store(key: string): Promise<void> {
    const { kv, expiry } = this.#access;
    await kv.put(key, '', { lease: await expiry.lease(RECENT_SECONDS) });
  }
}
