// The service under test. Its method takes random steps, and records what it has read and written.

import { type Keys, op, type StmAttempt, textOf } from '../../../../src/client/index.js';
import type { Scene } from '../scene.js';
import { type Collections, type Context, type LookContext, state, stored } from './collections.js';
import { type Input, startOf } from './inputs.js';
import { archiveOf, GROUP, itemsOf, OUTBOX, receiptsOf } from './keys.js';
import { moveCoin, peekAt, seenIn } from './looking.js';
import type { Call, Records, Run, Step } from './records.js';
import { Sending } from './sending.js';

export const METHOD_TIMEOUT_MS = 300;

/** A commit compares so many values one by one, and a list of a transaction holds twice as many writes. */
const COMPARED_VALUES = 64;

/** The process in which the method runs. */
interface Place {
  readonly name: string;
  sleep(ms: number): Promise<void>;
  /** Ends the process, as an unhandled rejection does. */
  crash(): void;
}

function scan(scene: Scene, cell: string, { items }: Collections, entriesMax: number): Step {
  const entries: [string, number][] = [];
  for (const entry of items.entries()) if (entries.push(entry) === entriesMax) break;
  const isComplete = entries.length < entriesMax;
  if (isComplete) scene.expect(items.size === entries.length, `the size of ${cell} differs from its entries`);
  return { kind: 'scan', prefix: itemsOf(cell), entries, isComplete };
}

const hasWritten = (steps: readonly Step[], key: string): boolean =>
  steps.some((step) => step.kind === 'write' && step.key === key);

async function access(
  scene: Scene,
  cell: string,
  { items, archive }: Collections | ReturnType<Context['inCell']>,
  id: string,
  isWrite: boolean,
  { steps }: Run,
): Promise<Step> {
  const [collection, key] = scene.chance(0.8) ? [items, itemsOf(cell) + id] : [archive, archiveOf(cell) + id];
  if (!isWrite) return { kind: 'read', key, value: await collection.get(id) };
  // A method cannot tell a blind write from one that is based on a read which an earlier step has outdated.
  if (hasWritten(steps, key) && steps.some(({ kind }) => kind !== 'write')) await collection.get(id);
  const value = scene.chance(0.25) ? undefined : scene.nextId();
  if (value === undefined) collection.delete(id);
  else collection.put(id, value);
  return { kind: 'write', key, value };
}

/** Reads or writes more values of the state than one list of a transaction holds. */
function accessMany(scene: Scene, { cell, items }: Context, ids: readonly string[]): Step[] {
  const [writeShare, deleteShare] = [scene.pick([0, 0.05, 1]), scene.pick([0, 0.2, 0.9])];
  return ids.slice(scene.random.below(ids.length - COMPARED_VALUES)).map((id) => {
    const key = itemsOf(cell) + id;
    if (!scene.chance(writeShare)) return { kind: 'read', key, value: items.get(id) };
    const value = scene.chance(deleteShare) ? undefined : scene.nextId();
    if (value === undefined) items.delete(id);
    else items.put(id, value);
    return { kind: 'write', key, value };
  });
}

function deleteOldest({ cell, items }: Context): Step[] {
  const [id] = items.entries().next().value ?? [];
  if (id === undefined) return [];
  items.delete(id);
  return [{ kind: 'write', key: itemsOf(cell) + id, value: undefined }];
}

/** Must be the last step of a run, whose own reads would not see it. The server refuses a second write of one key. */
function writeInPart(scene: Scene, tx: StmAttempt, key: string, { steps }: Run): void {
  if (hasWritten(steps, key)) return;
  const value = scene.nextId();
  const put = op.put(key, String(value));
  tx.include(() => ({ op: scene.chance(0.5) ? put : op.txn({ success: [put] }) }));
  steps.push({ kind: 'write', key, value });
}

/** Adds a write for which the server refuses the whole request: one with a lease that does not exist, or two of one key. */
function addRefusedWrite(scene: Scene, { tx, cell }: Context): void {
  const key = `${receiptsOf(cell)}refused`;
  if (scene.chance(0.5)) tx.put(key, '', { lease: 1n });
  else tx.include(() => ({ op: op.txn({ success: [op.put(key, 'first'), op.put(key, 'second')] }) }));
}

async function read({ tx, cell, items }: Context, key: string): Promise<Step> {
  if (key.startsWith(itemsOf(cell))) return { kind: 'read', key, value: items.get(key.slice(itemsOf(cell).length)) };
  const bytes = await tx.get(key);
  return { kind: 'read', key, value: bytes && Number(textOf(bytes)) };
}

export function defineService(scene: Scene, records: Records, keys: Keys, place: Place) {
  const outbox = keys.outbox.open<number>(OUTBOX);
  const inCellShare = scene.pick([0, 0.1, 0.4]);
  const [sendShare, peekShare] = [scene.pick([0.05, 0.15, 0.3]), scene.pick([0, 0.05, 0.2])];

  const step = async (context: Context, run: Run, isWrite: boolean): Promise<Step> => {
    if (isWrite && scene.chance(0.15)) {
      const value = scene.nextId();
      outbox.addIn(context.tx, value);
      return { kind: 'message', value };
    }
    if (scene.chance(inCellShare)) {
      const other = scene.pick(records.cells);
      return access(scene, other, context.inCell(other), scene.pick(records.ids), isWrite, run);
    }
    if (!isWrite && scene.chance(0.4)) return scan(scene, context.cell, context, scene.pick([1, 3, 35, 100, 100]));
    return access(scene, context.cell, context, scene.pick(records.ids), isWrite, run);
  };

  const giveUp = ({ number }: Run): never => {
    throw Object.assign(new Error(`run ${number} gives up`), { code: number });
  };

  const takeRandomSteps = async (context: Context, run: Run, sending: Sending): Promise<void> => {
    if (records.hasLargeCalls && scene.chance(0.1)) run.steps.push(...accessMany(scene, context, records.ids));
    const writeShare = scene.pick([0, 0.5, 0.5, 0.8]);
    for (let steps = 1 + scene.random.below(4); steps > 0; steps--) {
      if (scene.chance(0.1)) await place.sleep(scene.random.float() * 5);
      // After a short hang, the method continues beside later calls.
      if (!records.isCalm && scene.chance(0.005)) await place.sleep(METHOD_TIMEOUT_MS * scene.pick([1, 1.01, 1_000]));
      if (!records.isCalm && scene.chance(sendShare)) sending.takeRandomStep();
      else if (scene.chance(peekShare)) run.steps.push(await peekAt(records, context, scene.pick(records.cells)));
      else run.steps.push(await step(context, run, scene.chance(writeShare)));
    }
    if (scene.chance(peekShare)) await moveCoin(scene, records, context, run);
    if (scene.chance(0.15))
      writeInPart(scene, context.tx, scene.pick([itemsOf, archiveOf])(context.cell) + scene.pick(records.ids), run);
    scene.trace?.(`${place.name} has run ${run.number} for call ${run.call.start}: ${JSON.stringify(run.steps)}`);
    if (!records.isCalm && scene.chance(0.12)) giveUp(run);
  };

  const act = async (context: Context, input: Input): Promise<number> => {
    const call = records.calls.get(startOf(input)) as Call;
    const { task } = call;
    const run: Run = {
      number: scene.nextId(),
      call,
      worker: place.name,
      token: context.token,
      era: records.era,
      startMs: scene.nowMs,
      steps: [],
    };
    records.runs.set(run.number, run);
    scene.expect(context.cell === call.cell, `call ${call.start} to ${call.cell} runs in ${context.cell}`);
    const clockErrorMs = context.now - scene.cluster.world.epochMs - scene.nowMs;
    scene.expect(Math.abs(clockErrorMs) < 1, `the clock of run ${run.number} is wrong by ${clockErrorMs} ms`);
    if (call.kind !== 'call' && call.id === undefined) context.tx.put(receiptsOf(call.cell) + run.number, '');
    const sending = new Sending(scene, records, context, run, act);
    if (task.kind === 'random') await takeRandomSteps(context, run, sending);
    else if (task.kind === 'forward') for (const outgoing of task.outgoing) sending.add(outgoing);
    else if (task.kind === 'peek')
      for (const cell of records.cells) run.steps.push(await peekAt(records, context, cell));
    else if (task.kind === 'fail') return records.runsOf(call).length > task.times ? run.number : giveUp(run);
    else if (task.kind === 'slow') await place.sleep(task.ms);
    else if (task.kind === 'free') run.steps.push(...deleteOldest(context));
    else if (task.kind === 'cancel') for (const name of task.names) sending.cancel(name);
    else if (task.kind === 'read') {
      run.steps.push(await read(context, task.key));
      await place.sleep(task.ms);
    } else if (task.kind === 'scan') {
      run.steps.push(scan(scene, context.cell, context, Number.POSITIVE_INFINITY));
      await place.sleep(task.ms);
    } else if (task.kind === 'refused') {
      if (records.runsOf(call).length <= task.times) addRefusedWrite(scene, context);
    } else if (!records.requeued.has(call)) await new Promise(() => place.crash());
    return run.number;
  };

  /** The state may change while it waits for a stored value, or for nothing. */
  const look = async (context: LookContext): Promise<[key: string, value: number | null][]> => {
    const archived: [string, number | undefined][] = [];
    if (scene.chance(0.2)) await place.sleep(scene.random.float() * 20);
    for (let reads = scene.random.below(3); reads > 0; reads--) {
      const id = scene.pick(records.ids);
      archived.push([archiveOf(context.cell) + id, await context.archive.get(id)]);
    }
    return [...archived, ...seenIn(records, context.cell, context)].map(([key, value]) => [key, value ?? null]);
  };

  return keys.ownership.group(GROUP).service({ state, stored, methods: { act }, queries: { look } });
}
