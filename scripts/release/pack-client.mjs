// Packs hexkeep-client: the modules of the built client library, without the server and its native dependencies.
//
//   node scripts/release/pack-client.mjs [FOLDER]      writes hexkeep-client-VERSION.tgz, by default into this folder
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, posix, resolve } from 'node:path';
import { readJson } from './baseline.mjs';
import { readLockFile } from './lock-file.mjs';
import { dependencyGraph, SBOM, sbomOf } from './sbom.mjs';

const NAME = 'hexkeep-client';
/** The packages whose code the build has copied into the library's modules. */
const INLINED = ['node_modules/@exodus/bytes'];
const ENTRIES = ['.', './grpc'];
/** The specifier of an import, of an export from another module, or of a call of `require`. */
const SPECIFIER = /(?:\bfrom |^import |\b(?:import|require)\()["']([^"']+)["']/gm;
const COMMENT = /^\s*(?:\/\/|\/?\*).*$/gm;
/** Files of dependencies that nothing loads: source maps, TypeScript sources, builds for browsers, tests and manuals. */
const UNUSED = /\.map$|(?<!\.d)\.ts$|[/\\](protobufjs[/\\]dist|dist[/\\]umd|tests|(README|CHANGELOG)[\w.-]*\.md)$/;
/** The modules of the types that grpc-js has generated. Only its declarations import them. */
const TYPES_ONLY = /[/\\]grpc-js[/\\]build[/\\]src[/\\]generated[/\\].*\.js$/;
const PROTOBUF = 'node_modules/protobufjs';
/** The library's declarations do not import those of croner, and its third build is for browsers. */
const CRONER_UNUSED = /[/\\]croner\.(d\.c?ts|umd\.js)$/;
const SOURCE_MAP = /^\/\/# sourceMappingURL=.*$/m;

const hexkeep = readJson('package.json');

/** Follows the imports of modules and declarations. Returns the files that they reach, and the packages. */
function reachedFrom(entries) {
  const files = new Set(entries.map((file) => join(file)));
  const packages = new Set();
  // Iteration over a Set also visits the entries that are added meanwhile.
  for (const file of files) {
    for (const [, specifier] of readFileSync(file, 'utf8').replace(COMMENT, '').matchAll(SPECIFIER)) {
      const path = join(dirname(file), specifier);
      if (specifier.startsWith('.')) files.add(file.endsWith('.d.ts') ? path.replace(/\.js$/, '.d.ts') : path);
      else if (!isBuiltin(specifier)) packages.add(/^(@[^/]+\/)?[^/]+/.exec(specifier)[0]);
    }
  }
  return { files, packages: [...packages].sort() };
}

/** The library uses only `protobufjs/minimal.js`, which loads no extension, none of Google's definitions, and few of the modules. */
function unusedOfProtobuf() {
  const require = createRequire(import.meta.url);
  require('protobufjs/minimal.js');
  const modules = globSync(join(PROTOBUF, 'src', '**', '*.js'));
  const unloaded = modules.filter((file) => !Object.hasOwn(require.cache, realpathSync(file)));
  return [join(PROTOBUF, 'ext'), join(PROTOBUF, 'google'), ...unloaded];
}

function manifestOf(packages) {
  const { version, license, type, engines, main, types, typesVersions, exports } = hexkeep;
  const unknown = packages.find((name) => hexkeep.dependencies[name] === undefined);
  if (unknown !== undefined) throw new Error(`the client library imports ${unknown}, which is not a dependency`);
  return {
    name: NAME,
    version,
    description: 'The client library of Hexkeep, which also works with etcd',
    ...{ license, type, engines, main, types },
    // For TypeScript's `node10` resolution, which ignores `exports`.
    typesVersions: { '*': { grpc: typesVersions['*'].grpc } },
    exports: Object.fromEntries([...ENTRIES, './proto/*.proto', './package.json'].map((key) => [key, exports[key]])),
    dependencies: Object.fromEntries(packages.map((name) => [name, hexkeep.dependencies[name]])),
    // Bundling avoids npm's warning about an install script, and lets the package omit their unused files.
    bundleDependencies: packages,
  };
}

/** Both builds have the same declarations, so those of an ES module only refer to those of CommonJS. */
function referringDeclarations({ import: module, require: commonjs }) {
  const path = posix.relative(posix.dirname(module.types), commonjs.default);
  return `export * from '${path}';\n`;
}

function stage(folder) {
  const write = (path, text) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  const entries = ENTRIES.map((key) => hexkeep.exports[key]);
  const { files, packages } = reachedFrom(
    entries.flatMap((entry) => [entry.import.default, entry.require.default, entry.require.types]),
  );
  for (const entry of entries) write(entry.import.types, referringDeclarations(entry));
  for (const file of files) write(file, readFileSync(file, 'utf8').replace(SOURCE_MAP, ''));
  const protos = readdirSync('proto').flatMap((name) => (name.endsWith('.proto') ? join('proto', name) : []));
  for (const file of ['LICENSE', join('dist', 'cjs', 'package.json'), ...protos]) write(file, readFileSync(file));
  write('README.md', readFileSync(join('src', 'client', 'README.md')));
  const manifest = manifestOf(packages);
  write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);

  const lock = readLockFile().set('', manifest);
  const graph = dependencyGraph(lock);
  const listed = new Map(graph).set('', [...graph.get(''), ...INLINED]);
  for (const path of INLINED) listed.set(path, []);
  write(SBOM, sbomOf(lock, listed));
  // proto-loader needs all of protobufjs, but has a copy of its own as long as it asks for another version.
  const isProtobufShared = [...graph].some(([path, loaded]) => path !== '' && loaded.includes(PROTOBUF));
  const omitted = isProtobufShared ? [] : unusedOfProtobuf();
  for (const path of graph.keys()) {
    if (path === '') continue;
    const filter = (file) => {
      if (file.endsWith('.node')) throw new Error(`${NAME} must have no native code, but would contain ${file}`);
      if (omitted.includes(join(file))) return false;
      // The nested packages that it needs are in the graph themselves.
      return basename(file) !== 'node_modules' && ![UNUSED, TYPES_ONLY, CRONER_UNUSED].some((one) => one.test(file));
    };
    cpSync(path, join(folder, path), { recursive: true, filter });
  }
}

const folder = mkdtempSync(join(tmpdir(), `${NAME}-`));
try {
  stage(folder);
  const args = ['pack', '--ignore-scripts', '--loglevel=warn', '--pack-destination', resolve(process.argv[2] ?? '.')];
  execFileSync('npm', args, { cwd: folder, stdio: 'inherit', shell: process.platform === 'win32' });
} finally {
  rmSync(folder, { recursive: true, force: true });
}
