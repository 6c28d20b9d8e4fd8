// Bundles the server, because loading six hundred modules would take half of its startup time. The bundle lies beside its
// entry module, so relative file paths still resolve. That module is replaced by one that loads the bundle.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rolldown } from 'rolldown';

const [entry, file] = ['main.js', 'bundle.js'].map((name) => join('dist', 'cli', 'kvd', name));
const bundle = await rolldown({
  input: entry,
  platform: 'node',
  // These packages load native addons from their own directories. The OpenTelemetry SDK stays out so that only a
  // member with tracing reads it; its API is bundled, because the metrics library loads that anyway. So does the AWS
  // SDK, which only some S3 targets need.
  external: ['classic-level', 'snappy', /^@node-rs\//, /^@opentelemetry\/(?!api$)/, /\/aws-sdk\.js$/],
});
export const kvdBundle = await bundle.write({
  file,
  format: 'cjs',
  codeSplitting: false,
  // cli/kvd/load-bundle.ts calls this function.
  postBanner: "(function (exports, require, __filename, __dirname, __importModule) { 'use strict';",
  postFooter: '})',
  // V8 would keep a megabyte of them in memory.
  comments: { jsdoc: false },
  sourcemap: true,
  sourcemapExcludeSources: true,
});
await bundle.close();

// V8 keeps the source in memory, with two bytes for every character if one of them is not ASCII.
const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
const source = readFileSync(file, 'utf8').replace(/[\x80-\uffff]/g, escaped);
writeFileSync(file, source.replace(/(?<![\w.$#])import\((?=")/g, '__importModule('));

writeFileSync(
  entry,
  `import { fileURLToPath } from 'node:url';
import { loadBundle } from './load-bundle.js';
export const bundle = loadBundle(fileURLToPath(new URL('bundle.js', import.meta.url)));
export const { main } = bundle.exports;
`,
);

// kvd.cjs starts the server through this file, so that Node does not have to initialise its loader for ES modules.
const launcher = await rolldown({ input: join('dist', 'cli', 'kvd.js'), platform: 'node' });
await launcher.write({ file: join('dist', 'cli', 'kvd', 'launcher.cjs'), format: 'cjs', strict: true });
await launcher.close();
