// Checks that `serve` refuses a definition exactly if the stored keys or the running workers show that it would do harm.

import assert from 'node:assert/strict';
import { Code, RpcError } from '../../../../src/client/index.js';
import { GROUP } from '../services/keys.js';
import type { Stage } from './stage.js';
import { type Act, undeclared, type Version, versionOf } from './versions.js';

/** The one shape that each reads, and its name for the method of the timers. */
const CANDIDATES = [
  { what: 1, reads: 1, method: 'expire' },
  { what: 3, reads: 2, method: 'settle' },
  { what: 'rename', reads: 1, method: 'settle' },
  { what: 'shape', reads: 1, method: 'expire' },
] as const;
type Candidate = (typeof CANDIDATES)[number];

/** The shapes that the workers of each version write. */
const WRITTEN: Record<Version, readonly number[]> = { 1: [1], 2: [1, 2], 3: [2] };

const hasShape = (stored: { 'hexkeep.forms'?: { version: number }[] }, shape: number): boolean =>
  (stored['hexkeep.forms'] ?? [{ version: 1 }]).some(({ version }) => version === shape);

function isHarmful(stage: Stage, running: Version, { what, reads, method }: Candidate): boolean {
  const values = stage.present.filter(({ key }) => /\/state\/trips\/./.test(key));
  const timers = stage.waiting.map(({ value = '' }) => JSON.parse(value));
  return (
    !WRITTEN[running].includes(reads) ||
    values.some(({ value = '' }) => what === 'shape' || !hasShape(JSON.parse(value), reads)) ||
    timers.some((timer) => ![timer.method, ...(timer.aliases ?? [])].includes(method) || !hasShape(timer.input, reads))
  );
}

/** The store cannot tell whether an older caller of the last 90 seconds is still running. */
export const hasFormerCallers = ({ present }: Stage): boolean =>
  present.some(({ key }) => key.startsWith(`${GROUP}/.group/former/`));

async function checkRefusal(stage: Stage, running: Version, candidate: Candidate): Promise<void> {
  const { scene, keys } = stage;
  const { what } = candidate;
  const onRun = (): never => assert.fail('a method has run, although nothing was due');
  const serviceOf = (version: Version) => versionOf(version, keys, onRun satisfies Act).service;
  const service = typeof what === 'number' ? serviceOf(what) : undeclared(what, keys, onRun);
  const options = { name: `trial${scene.nextId()}`, onError: scene.report };
  scene.enter(`the trial of ${what}`);
  await stage.catchUp();
  const mustRefuse = isHarmful(stage, running, candidate);
  const mayRefuse = mustRefuse || hasFormerCallers(stage);
  const outcome = await service.serve(options).catch((error: unknown) => {
    if (error instanceof RpcError && error.code === Code.failedPrecondition) return error;
    throw error;
  });
  scene.trace?.(`${what} beside version ${running}: ${outcome instanceof RpcError ? outcome.message : 'served'}`);
  scene.operations++;
  if (outcome instanceof RpcError)
    return assert(mayRefuse, `serve has refused ${what} beside version ${running}: ${outcome.message}`);
  assert(!mustRefuse, `serve has admitted ${what} beside version ${running}, although it does harm`);
  await outcome.close();
  // The next definition is compared with the one that was served last.
  await (await serviceOf(running).serve(options)).close();
}

/** All workers have the version `running`, and only timers for the far future wait. */
export async function checkRefusals(stage: Stage, running: Version): Promise<void> {
  for (const candidate of CANDIDATES)
    if (candidate.what !== running && stage.scene.chance(0.7)) await checkRefusal(stage, running, candidate);
}
