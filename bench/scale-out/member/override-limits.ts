// Loaded into a member with `--import`. It replaces the limits that HEXKEEP_BENCH_LIMITS lists in JSON. The bundled
// server does not export its limits, so their definition is edited while the bundle is read.

import fs from 'node:fs';
import { type LoadHook, register, syncBuiltinESMExports } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const DEFINITION = /(?<=\blimits = )valuesOf[$\d]*\(declaredLimits\)/;

function edited(source: string, file: string): string {
  if (!DEFINITION.test(source)) throw new Error(`cannot find the definition of the limits in ${file}`);
  return source.replace(DEFINITION, `Object.assign($&, ${process.env['HEXKEEP_BENCH_LIMITS']})`);
}

/** The bundles of earlier releases are ES modules. */
export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  const source = String(loaded.source);
  return source.includes('declaredLimits = ') ? { ...loaded, source: edited(source, url) } : loaded;
};

// Node.js loads this module again in the thread that runs the hooks.
if (isMainThread) {
  register(import.meta.url);
  const { readFileSync } = fs;
  Reflect.set(fs, 'readFileSync', (...args: Parameters<typeof readFileSync>) => {
    const [file, content] = [String(args[0]), readFileSync(...args)];
    return file.endsWith('/cli/kvd/bundle.js') ? Buffer.from(edited(String(content), file)) : content;
  });
  syncBuiltinESMExports();
}
