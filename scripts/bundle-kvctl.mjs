// Bundles kvctl's common commands (cli/kvctl/common-commands.ts) into dist/cli/kvctl.cjs. It is CommonJS, because
// Node's loader for ES modules alone adds a sixth to the time of an empty program.
import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { rolldown } from 'rolldown';

const folder = join('dist', 'cli');
const CHUNKS = 'kvctl-chunks';
const { COMMON_COMMANDS } = await import(pathToFileURL(resolve(folder, 'kvctl', 'common-commands.js')).href);

const UNUSED = '\0unused';
const NO_DEFAULT_ENVIRONMENT = '\0no-default-environment';
const SOURCES = {
  [UNUSED]: "throw new Error('this module is not in the bundle of the common commands');",
  [NO_DEFAULT_ENVIRONMENT]: 'export const grpcEnvironment = undefined;',
};

/** Leaves out what `isCommon` sends to the unbundled program, and with it most of the protocol's codecs. */
const onlyCommon = {
  name: 'only-common',
  resolveId(specifier, importer = '', { kind }) {
    const [from, to] = [basename(importer, '.js'), basename(specifier, '.js')];
    // kvctl passes an environment to every connection, so the default, which loads grpc-js, is never used.
    if (['connection', 'test-environment'].includes(from) && to === 'grpc-environment') return NO_DEFAULT_ENVIRONMENT;
    if (kind !== 'dynamic-import') return null;
    const isOtherCommand = ['table', 'commands'].includes(from) && !COMMON_COMMANDS.includes(to);
    return isOtherCommand || ['revision-at', 'streamed-range'].includes(to) || specifier.endsWith('/client/index.js')
      ? UNUSED
      : null;
  },
  load: (id) => SOURCES[id] ?? null,
};

const entry = join(folder, 'kvctl.js');
rmSync(join(folder, CHUNKS), { recursive: true, force: true });
const bundle = await rolldown({
  input: entry,
  platform: 'node',
  external: ['@grpc/grpc-js', 'cli-table3'],
  plugins: [onlyCommon],
  checks: { ineffectiveDynamicImport: false },
});
export const kvctlBundle = await bundle.write({
  dir: folder,
  format: 'cjs',
  entryFileNames: 'kvctl.cjs',
  chunkFileNames: `${CHUNKS}/[name].cjs`,
  // Everything that every command loads is one file, and compiling it takes most of the time.
  codeSplitting: { groups: [{ name: 'core', tags: ['$initial'], test: (id) => id !== resolve(entry) }] },
  minify: { compress: true, mangle: false, codegen: { removeWhitespace: false } },
  comments: false,
});
await bundle.close();

// The tests and the benchmarks start dist/cli/kvctl.js of any commit, so that file runs the bundle too.
writeFileSync(
  entry,
  "#!/usr/bin/env node\nimport { createRequire } from 'node:module';\ncreateRequire(import.meta.url)('./kvctl.cjs');\n",
);
for (const file of [entry, join(folder, 'kvctl.cjs')]) chmodSync(file, 0o755);
