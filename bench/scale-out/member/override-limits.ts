// Loaded into a member with `--import`. It replaces the limits that HEXKEEP_BENCH_LIMITS lists in JSON. The bundled
// server does not export its limits, so a module hook edits their definition.

import { type LoadHook, register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const DEFINITION = /(?<=\blimits = )valuesOf[$\d]*\(declaredLimits\)/;

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  const source = String(loaded.source);
  if (!source.includes('declaredLimits = ')) return loaded;
  if (!DEFINITION.test(source)) throw new Error(`cannot find the definition of the limits in ${url}`);
  return { ...loaded, source: source.replace(DEFINITION, `Object.assign($&, ${process.env['HEXKEEP_BENCH_LIMITS']})`) };
};

// Node.js loads this module again in the thread that runs the hooks.
if (isMainThread) register(import.meta.url);
