// Compares a definition with what is stored and what is running: what it would break, and which of its `changes` are still needed.

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { messageOf } from '../../../base/callbacks.js';
import { unwrap } from '../../../collection/decoded.js';
import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitRepeatable } from '../../shared/commits.js';
import { parsed } from '../../shared/reader.js';
import { codecOf, type Definition } from '../definition.js';
import { itemsOf, type StoredValue, type StoredWork } from '../stored/items.js';
import type { Forms } from './forms.js';
import {
  type Description,
  type Doubts,
  describe,
  doubtsOf,
  encodeWith,
  type History,
  readManifest,
} from './manifest.js';
import { aliasesOf, routeOf } from './routes.js';
import { labelOf, publishedOf, type RunningWorker, readFormerUses, readWorkers, writtenBy } from './running.js';

const quoted = JSON.stringify;

/** Stored keys or running programs of one kind. */
export interface DeployFinding {
  readonly kind: 'method' | 'collection';
  readonly name: string;
  /** The number of sends and timers, values or workers. It is 1 for callers, which cannot be counted. */
  readonly count: number;
  /** What it is, with an example and a remedy. */
  readonly message: string;
}

export interface DeployCheck {
  /** What the definition could not run or read. `serve` refuses it for those that the last definition could. */
  readonly obstacles: readonly DeployFinding[];
  /** What still depends on a `formerly`, `up` or `down` of the definition. One that no finding names can be removed. */
  readonly needed: readonly DeployFinding[];
}

type Subject = Pick<DeployFinding, 'kind' | 'name'>;

/** Counts equal findings, and keeps the first as their example. */
class Findings {
  readonly #byProblem = new Map<string, { subject: Subject; count: number; problem: string; example: string }>();

  add({ kind, name }: Subject, problem: string, example: string): void {
    const first = { subject: { kind, name }, count: 0, problem, example };
    this.#byProblem.getOrInsert(`${kind}/${name}/${problem}`, first).count++;
  }

  get all(): DeployFinding[] {
    return Array.from(this.#byProblem.values(), ({ subject, count, problem, example }) => ({
      ...subject,
      count,
      message: `${problem} (${count === 1 ? example : `${count} times, as in ${example}`})`,
    }));
  }
}

class Survey {
  readonly obstacles = new Findings();
  readonly needed = new Findings();
  readonly #definition: Definition;
  readonly #lost: Doubts['lost'];
  readonly #reused: Doubts['reused'];
  /** Whether it also reports the obstacles that the previous definition has had. */
  readonly #isWhole: boolean;

  constructor(definition: Definition, { lost, reused }: Doubts, isWhole: boolean) {
    this.#definition = definition;
    this.#lost = lost;
    this.#reused = reused;
    this.#isWhole = isWhole;
  }

  addWorker(worker: RunningWorker): void {
    const example = `the worker ${quoted(worker.name)}`;
    for (const one of publishedOf(this.#definition)) {
      const { name, forms, labels } = one;
      const [oldest, newest] = writtenBy(worker, one) ?? [];
      if (oldest === undefined || newest === undefined) continue;
      const problem = `a running worker has version ${newest} of ${quoted(name)}`;
      if (newest < forms.oldestWritten)
        this.obstacles.add(one, `${problem}: declare "up" and "down", or stop it`, example);
      else if (oldest > forms.version) this.obstacles.add(one, `${problem}, without "down": stop it`, example);
      else if (newest < forms.version) this.needed.add(one, problem, example);
      if (!worker.service.includes(labels.at(-1) as string))
        this.needed.add(one, `a running worker knows ${quoted(name)} only by a former name`, example);
    }
  }

  addFormerUse(method: string, version: number): void {
    const route = this.#definition.routes.get(method);
    const subject = { kind: 'method', name: route?.name ?? method } as const;
    const problem = `a program has called ${quoted(method)}, with version ${version} of its input, in the last 90 seconds`;
    if (route === undefined || version < route.forms.oldestRead) {
      if (this.#lost.methods.has(method)) this.obstacles.add(subject, problem, 'keep its "changes", or upgrade it');
    } else if (route.name !== method || version < route.forms.version) this.needed.add(subject, problem, 'upgrade it');
  }

  addWork({ keys, id, method, record }: StoredWork): void {
    if (record.malformed !== undefined) return;
    const names = [method, ...aliasesOf(record)];
    const route = routeOf(this.#definition.routes, method, record);
    const subject = { kind: 'method', name: route?.name ?? (names.at(-1) as string) } as const;
    const example = `${quoted(id)} of the cell ${quoted(keys.cell)}`;
    const isLost = this.#isWhole || names.some((name) => this.#lost.methods.has(name));
    if (route === undefined) {
      const problem = `a send or timer waits for the missing method ${quoted(subject.name)}: keep it, declare its new name with "formerly", or cancel them`;
      if (isLost) this.obstacles.add(subject, problem, example);
      return;
    }
    if (!names.includes(route.name))
      this.needed.add(subject, `a send or timer has only a former name of ${quoted(route.name)}`, example);
    else if (record.inputHash !== undefined && method !== route.name)
      this.needed.add(
        subject,
        `a send has its ID under a former name of ${quoted(route.name)}: let it run, or cancel it`,
        example,
      );
    this.#addForm(subject, route.forms, record.input, isLost, example);
  }

  /** Returns whether there is a usable form. */
  #addForm(subject: Subject, forms: Forms, stored: unknown, isLost: boolean, example: string): boolean {
    const usable = forms.usableOf(stored);
    const what = `${subject.kind === 'method' ? 'a waiting input' : 'a value'} of ${quoted(subject.name)}`;
    const reused = this.#reused[`${subject.kind}s`].get(subject.name);
    if (usable !== undefined && reused?.includes(usable.version) === true) {
      const problem = `${what} has version ${usable.version} of a definition that was rolled back, with another "up": run convertAll() of the running definition, which removes that version`;
      this.obstacles.add(subject, problem, example);
      return false;
    }
    if (usable === undefined && isLost) this.obstacles.add(subject, forms.mismatchOf(stored), example);
    if (usable !== undefined && usable.version < forms.version)
      this.needed.add(subject, `${what} has only version ${usable.version}`, example);
    return usable !== undefined;
  }

  async addValue(item: StoredValue): Promise<void> {
    const { keys, place, collection: name, id, kv } = item;
    const definition = this.#definition;
    const [forms, isLost] = [definition.forms.get(name), this.#lost.collections.has(name)];
    const isChecked = isLost || this.#isWhole;
    if (!isChecked && !this.#reused.collections.has(name)) return;
    const subject = { kind: 'collection', name } as const;
    const example = `${quoted(id)} of the cell ${quoted(keys.cell)}`;
    if (forms === undefined || !definition[place].has(name)) {
      const remedy = forms === undefined ? 'keep it, or list it in "changes.dropped"' : 'keep it there, or move them';
      const problem = `the collection ${quoted(name)} has values in "${place}", which would be hidden: ${remedy}`;
      if (isLost) this.obstacles.add(subject, problem, example);
      return;
    }
    // No definition reads a value that is no JSON.
    const stored = parsed(kv.value);
    if (stored === undefined || !this.#addForm(subject, forms, stored, isChecked, example) || !isChecked) return;
    const codec = codecOf(definition, keys, place, name);
    const { error } = await codec.decode(id, kv.value);
    if (error !== undefined) {
      const problem = `a value of ${quoted(name)} does not fit the schema: declare its "version" and conversion in "changes", or correct it`;
      return this.obstacles.add(subject, problem, `${example}: ${error.message}`);
    }
    if (forms.oldestWritten === forms.version) return;
    try {
      unwrap(await codec.validate(id, forms.roundTripOf(codec.jsonOf(kv.value))));
    } catch (cause) {
      this.obstacles.add(
        subject,
        `"up" cannot read what "down" makes of a value of ${quoted(name)}`,
        `${example}: ${messageOf(cause)}`,
      );
    }
  }
}

/** Throws FAILED_PRECONDITION if a running worker has no version in common with the definition. */
export function refuseOtherVersions(definition: Definition, { manifest, workers }: Served): void {
  const found = new Survey(definition, doubtsOf(manifest, definition), false);
  for (const worker of workers) found.addWorker(worker);
  refuse(found.obstacles.all);
}

function refuse(obstacles: readonly DeployFinding[]): void {
  if (obstacles.length > 0) throw serviceErrors.harmfulDeploy(obstacles.map(({ message }) => message).join('; '));
}

/** Unless it `isWhole`, it reads the cells' keys only if there are doubts. */
async function survey(
  access: GroupAccess,
  definition: Definition,
  { manifest, workers }: Served,
  isWhole: boolean,
  options: CallOptions,
): Promise<DeployCheck> {
  const doubts = doubtsOf(manifest, definition);
  const found = new Survey(definition, doubts, isWhole);
  for (const worker of workers) found.addWorker(worker);
  const has = (kind: 'methods' | 'collections'): boolean =>
    isWhole || doubts.lost[kind].size + doubts.reused[kind].size > 0;
  if (has('methods') || has('collections')) {
    for (const { method, version } of await readFormerUses(access, options)) found.addFormerUse(method, version);
    for await (const item of itemsOf(access, { hasValues: has('collections') }, options)) {
      if (item.kind === 'value') await found.addValue(item);
      else found.addWork(item);
    }
  }
  return { obstacles: found.obstacles.all, needed: found.needed.all };
}

export interface Served {
  readonly manifest: History;
  readonly workers: readonly RunningWorker[];
}

function isRunning(description: Description, workers: readonly RunningWorker[]): boolean {
  const label = labelOf(description);
  return workers.some(({ service }) => service.includes(label));
}

export async function readServed(access: GroupAccess, options: CallOptions): Promise<Served> {
  const [manifest, workers] = await Promise.all([readManifest(access, options), readWorkers(access, options)]);
  const running = manifest.served.filter((one) => isRunning(one, workers));
  return { manifest: { ...manifest, inUse: running.length > 0 ? running : manifest.served.slice(0, 1) }, workers };
}

/** See `Service.checkDeploy`. */
export async function checkDeploy(
  access: GroupAccess,
  definition: Definition,
  options: CallOptions,
): Promise<DeployCheck> {
  return await survey(access, definition, await readServed(access, options), true, options);
}

/** Rejects with FAILED_PRECONDITION if the definition has obstacles, and otherwise makes it the latest one. */
export async function admitDefinition(access: GroupAccess, definition: Definition, signal: AbortSignal): Promise<void> {
  const own = describe(definition);
  for (;;) {
    const served = await readServed(access, { signal });
    // A worker of the previous version may restart during a rollout. It can do no harm that its running peers cannot.
    if (!isRunning(own, served.workers))
      refuse((await survey(access, definition, served, false, { signal })).obstacles);
    const { definition: key } = access.layout;
    const value = encodeWith(served.manifest, own);
    if (value === undefined) return;
    // A full store needs its workers most.
    const request = {
      compare: [when.modRevision(key, '=', served.manifest.revision)],
      success: [op.put(key, value)],
      reserve: SpaceReserve.FULL_RESERVE,
    };
    if ((await commitRepeatable(access.connection, request, signal)).succeeded) return;
  }
}
