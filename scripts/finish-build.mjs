// What the compiler leaves to do: programs are executable, pages have their HTML and CSS beside their scripts, the server is one
// file, the demo has its geometry library inside, and what the package exports is there for `require`, too.
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { rolldown } from 'rolldown';

const { bin, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
// Node 20 reads ES modules on the threads of libuv's pool, whose number is fixed from then on: src/runtime/real/pool.ts.
const first = `#!/usr/bin/env node\nprocess.env.UV_THREADPOOL_SIZE ??= '16';\nimport('./kvd.js');\n`;
writeFileSync(join('dist', 'cli', 'kvd.cjs'), first);
for (const file of [...Object.values(bin), join('dist', 'cli', 'kvd.js')]) if (existsSync(file)) chmodSync(file, 0o755);

const pages = join('dist', 'ui');
for (const folder of ['ui', join('examples', 'dispatch', 'page')])
  for (const file of readdirSync(folder))
    if (/\.(html|css)$/.test(file)) copyFileSync(join(folder, file), join('dist', folder, file));
const files = readdirSync(pages).filter((file) => /\.(html|css|js)$/.test(file));
writeFileSync(join(pages, 'files.json'), JSON.stringify(files));

// Reading six hundred modules would take half of its start. Where it stands files are found as from the module it replaces.
const server = join('dist', 'cli', 'kvd', 'main.js');
const bundle = await rolldown({
  input: server,
  platform: 'node',
  // They load compiled code from their own folders.
  external: ['classic-level', 'snappy', /^@node-rs\//],
});
await bundle.write({
  file: server,
  format: 'esm',
  codeSplitting: false,
  sourcemap: true,
  sourcemapExcludeSources: true,
});
await bundle.close();

// `kvctl dispatch demo` works where the package is installed, and the package does not depend on h3-js.
const city = join('dist', 'examples', 'dispatch', 'city.js');
const geometry = await rolldown({ input: city, platform: 'node', external: /^(node:|\.\/)/ });
await geometry.write({ file: city, format: 'esm' });
await geometry.close();
copyFileSync(join('node_modules', 'h3-js', 'NOTICE'), join('dist', 'examples', 'dispatch', 'h3-js.NOTICE'));

// Node 20 can load ES modules by `require` from 20.19 on only. The same modules again, and their declarations: in a folder
// that says what they are.
const commonjs = join('dist', 'cjs');
rmSync(commonjs, { recursive: true, force: true });
const entries = Object.values(exports).flatMap((entry) => entry.import?.default ?? []);
const modules = await rolldown({
  input: Object.fromEntries(entries.map((file) => [relative('dist', file).replace(/\.js$/, ''), file])),
  platform: 'node',
  external: (specifier) => !/^[./]/.test(specifier),
});
await modules.write({
  dir: commonjs,
  format: 'cjs',
  exports: 'named',
  preserveModules: true,
  preserveModulesRoot: 'dist',
});
await modules.close();
for (const folder of ['src', 'proto']) {
  const isDeclaration = (path) => statSync(path).isDirectory() || path.endsWith('.d.ts');
  cpSync(join('dist', folder), join(commonjs, folder), { recursive: true, filter: isDeclaration });
}
writeFileSync(join(commonjs, 'package.json'), '{ "type": "commonjs" }\n');
