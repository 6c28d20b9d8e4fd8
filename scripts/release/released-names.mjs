// Records the names of a built checkout's exports, programs, flags and commands for test/package/released.test.ts.
import { readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { readJson } from './baseline.mjs';
import { ts } from './typescript.mjs';

const load = (root, file) => import(pathToFileURL(resolve(root, file)).href);
const listOf = (names) => [...new Set(names)].sort().join(' ');
const spellingsOf = (flags) => flags.flatMap(({ title, letter }) => [`--${title}`, ...(letter ? [`-${letter}`] : [])]);

async function exportsOf(root, { name, exports }) {
  const entries = Object.entries(exports).filter(([, target]) => target.import !== undefined);
  const files = entries.map(([, target]) => resolve(root, target.import.types));
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext });
  const checker = program.getTypeChecker();
  const found = {};
  for (const [path, target] of entries) {
    const values = Object.keys(await load(root, target.import.default));
    const all = checker.getExportsOfModule(
      checker.getSymbolAtLocation(program.getSourceFile(resolve(root, target.import.types))),
    );
    const types = all.map((symbol) => symbol.name).filter((each) => !values.includes(each));
    found[`${name}${path.slice(1)}`] = { values: listOf(values), types: listOf(types) };
  }
  return found;
}

export async function recordNames(root) {
  const manifest = readJson(join(root, 'package.json'));
  const { FLAGS, ALIASES } = await load(root, 'dist/cli/kvd/flags.js');
  const { OBSOLETE } = await load(root, 'dist/cli/kvd/no-op-flags.js');
  const { GLOBAL_FLAGS } = await load(root, 'dist/cli/kvctl/syntax/flag.js');
  const { COMMANDS, GROUPS } = await load(root, 'dist/cli/kvctl/commands.js');
  const flagsOf = ({ path, flags = [] }) => {
    const group = GROUPS.find((each) => path.startsWith(`${each.path} `));
    return listOf(spellingsOf([...flags, ...(group?.flags ?? [])]));
  };
  const names = {
    exports: await exportsOf(root, manifest),
    protos: listOf(readdirSync(join(root, 'proto')).filter((file) => file.endsWith('.proto'))),
    programs: listOf(Object.keys(manifest.bin)),
    kvdFlags: listOf([...FLAGS.map((flag) => flag.name), ...Object.keys(ALIASES)]),
    kvdObsoleteFlags: listOf(OBSOLETE),
    kvctlGlobalFlags: listOf(spellingsOf(GLOBAL_FLAGS)),
    kvctlCommands: Object.fromEntries(COMMANDS.map((command) => [command.path, flagsOf(command)])),
  };
  writeFileSync(join('test', 'package', 'released.json'), `${JSON.stringify(names, undefined, 2)}\n`);
}
