// The build steps after tsc: makes the commands executable, builds the dashboard, bundles the server into one
// file, makes the demo and jepsen-lite self-contained, reduces the declarations to the public ones, adds CommonJS
// versions of the package's exports, and writes the SBOM.
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { rolldown } from 'rolldown';
import { keepPublicDeclarations } from './declarations/public.mjs';
import { isPackage, withSlashes } from './module-ids.mjs';
import { writeSbom } from './release/sbom.mjs';

const { bin, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
// The size of libuv's thread pool is fixed at its first use, so a small entry point sets it before anything is loaded.
// See src/disk/os/thread-pool.ts. It also handles signals until the server does: process 1 of a container would
// ignore them, and its pod would be killed only after the grace period.
//
// SIGUSR1 would open Node's debugger to every local user, and SIGUSR2 would kill the member; etcd ignores both. SIGHUP
// reloads the encryption keys, if there are any, and ends only a member that runs in a terminal.
const first = `#!/usr/bin/env node
process.env.UV_THREADPOOL_SIZE ??= '16';
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => {
    if (process.listenerCount(signal) === 1) process.exit(0);
  });
}
for (const signal of ['SIGUSR1', 'SIGUSR2']) process.on(signal, () => {});
if (!require('node:tty').isatty(2)) process.on('SIGHUP', () => {});
require('./kvd/launcher.cjs');
`;
writeFileSync(join('dist', 'cli', 'kvd.cjs'), first);
for (const file of [...Object.values(bin), join('dist', 'cli', 'kvd.js')]) if (existsSync(file)) chmodSync(file, 0o755);

const { dashboard } = await import('./build-dashboard.mjs');
/** The results of all bundling steps, which tell the SBOM which packages were copied into dist/. */
const bundles = [dashboard, (await import('./bundle-kvctl.mjs')).kvctlBundle];
const demoPage = join('examples', 'dispatch', 'page');
for (const file of readdirSync(demoPage))
  if (/\.(html|css)$/.test(file)) copyFileSync(join(demoPage, file), join('dist', demoPage, file));

// Inline the AWS SDK's credential chain. Its ES modules let the bundler drop what is not used.
const awsSdk = join('dist', 'src', 'net', 's3', 'aws-sdk.js');
const resolve = { mainFields: ['module', 'main'], conditionNames: ['module', 'node', 'import', 'default'] };
const chain = await rolldown({ input: awsSdk, platform: 'node', resolve });
bundles.push(await chain.write({ file: awsSdk, format: 'esm', codeSplitting: false }));
await chain.close();

// Inline the ASN.1 libraries. They are ES modules, which Jest cannot load from the CommonJS build.
const issuer = join('dist', 'src', 'net', 'tls', 'issue.js');
const isOwnImport = (specifier, importer) => importer?.endsWith(issuer) === true && specifier.startsWith('.');
const asn1 = await rolldown({ input: issuer, platform: 'node', external: isOwnImport });
bundles.push(await asn1.write({ file: issuer, format: 'esm' }));
await asn1.close();

// Inline the library that reads byte-order marks. It is an ES module too, and the client needs only one of its functions.
const textFile = join('dist', 'src', 'text-file.js');
const banner = `/*! Contains code of @exodus/bytes.\n\n${readFileSync(join('node_modules', '@exodus', 'bytes', 'LICENSE'))}*/`;
const marks = await rolldown({ input: textFile, platform: 'node' });
bundles.push(await marks.write({ file: textFile, format: 'esm', banner }));
await marks.close();

bundles.push((await import('./bundle-kvd.mjs')).kvdBundle);
await import('./write-code-cache.mjs');

// Inline h3-js, so that `kvctl dispatch demo` works in an installed package, which does not depend on it.
for (const name of ['city.js', 'city-service.js']) {
  const file = join('dist', 'examples', 'dispatch', name);
  const geometry = await rolldown({ input: file, platform: 'node', external: /^(node:|\.\.?\/)/ });
  bundles.push(await geometry.write({ file, format: 'esm' }));
  await geometry.close();
}
copyFileSync(join('node_modules', 'h3-js', 'NOTICE'), join('dist', 'examples', 'dispatch', 'h3-js.NOTICE'));

// Inline the demo's fault proxies, which come from jepsen-lite, because the container image has the demo but not jepsen-lite.
const demo = join('dist', 'examples', 'dispatch');
for (const file of readdirSync(demo).map((name) => join(demo, name))) {
  if (!file.endsWith('.js') || !/from '[./]+jepsen-lite\//.test(readFileSync(file, 'utf8'))) continue;
  const external = (specifier, importer) =>
    importer?.endsWith(file) === true && !withSlashes(specifier).includes('/jepsen-lite/');
  const inlined = await rolldown({ input: file, platform: 'node', external });
  bundles.push(await inlined.write({ file, format: 'esm' }));
  await inlined.close();
}

// The package ships no test directories, but jepsen-lite shares some simulation code with the unit tests. Copy the modules
// that it imports from such directories into its own, and rewrite the imports.
const jepsen = join('dist', 'jepsen-lite');
const isTestDirectory = (name) => name === 'test' || name === 'testing';
const isTestSupport = (file) => file.split(sep).some(isTestDirectory);
const RELATIVE_IMPORT = /(?<=(?:from |import\(?\s*)')\.\.?\/[^']+\.js(?=')/g;

/** Where a built module is in the package. */
function packagedPath(file) {
  if (!isTestSupport(file)) return file;
  const names = relative('dist', file).split(sep);
  return join(jepsen, 'shared', ...names.filter((name) => !isTestDirectory(name)));
}

// Iteration over a Set also visits the entries that are added meanwhile.
const jepsenModules = new Set(
  readdirSync(jepsen, { recursive: true })
    .map((name) => join(jepsen, name))
    .filter((file) => file.endsWith('.js') && !isTestSupport(file) && !file.startsWith(join(jepsen, 'shared', sep))),
);
for (const file of jepsenModules) {
  const packaged = packagedPath(file);
  const text = readFileSync(file, 'utf8').replace(RELATIVE_IMPORT, (specifier) => {
    const imported = join(dirname(file), specifier);
    if (packaged === file && !isTestSupport(imported)) return specifier;
    // Mutants quote import statements, whose paths are not relative to the quoting module.
    if (!existsSync(imported)) return specifier;
    if (isTestSupport(imported)) jepsenModules.add(imported);
    return `./${withSlashes(relative(dirname(packaged), packagedPath(imported)))}`;
  });
  mkdirSync(dirname(packaged), { recursive: true });
  writeFileSync(packaged, packaged === file ? text : text.replace(/^\/\/# sourceMappingURL=.*$/m, ''));
}

const entries = Object.values(exports).flatMap((entry) => entry.import ?? []);
const declarations = entries.map(({ types }) => types);
keepPublicDeclarations('dist', declarations);

// From version 6, TypeScript loads Node's types only for a project that lists them, or a declaration that asks for them.
const NODE_TYPES = '/// <reference types="node" />\n';
for (const file of declarations) writeFileSync(file, NODE_TYPES + readFileSync(file, 'utf8'));

// Jest and TypeScript's older settings cannot `require` ES modules. So the exports and their declarations are also built as
// CommonJS, in a directory whose package.json declares that.
const commonjs = join('dist', 'cjs');
rmSync(commonjs, { recursive: true, force: true });
const inputOf = ({ default: file }) => [withSlashes(relative('dist', file)).replace(/\.js$/, ''), file];
const modules = await rolldown({
  input: Object.fromEntries(entries.map(inputOf)),
  platform: 'node',
  external: isPackage,
});
await modules.write({
  dir: commonjs,
  format: 'cjs',
  exports: 'named',
  // Jest refuses `import()` in a CommonJS module.
  dynamicImportInCjs: false,
  preserveModules: true,
  preserveModulesRoot: 'dist',
});
await modules.close();
for (const file of globSync('**/*.d.ts', { cwd: 'dist' })) cpSync(join('dist', file), join(commonjs, file));
writeFileSync(join(commonjs, 'package.json'), '{ "type": "commonjs" }\n');

writeSbom(bundles.flatMap(({ output }) => output.flatMap((chunk) => chunk.moduleIds ?? [])));
