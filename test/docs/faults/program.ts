// Turns the text of a code block or of a file in examples/ into a function, so that each simulated process evaluates it anew
// with its own modules and globals.

import { readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';
import { removeFolder, temporaryFolder } from '../../support/harness/cleanup.js';
import { ROOT } from '../../support/harness/paths.js';
import { BLOCKS } from '../blocks.js';

// biome-ignore lint/suspicious/noExplicitAny: examples.test.ts checks the types of the pages' code, which is only text here.
export type Variables = Record<string, any>;

/** Receives a program's top-level variables after its last line, and before its `using` declarations end. */
export type Continuation = (variables: Variables) => unknown;

export const LIBRARY = 'src/client/index.ts';

/** The names that a block may use without declaring them: globals, and those that the surrounding text introduces. */
const OUTER_NAMES = [
  ...['console', 'process', 'fetch', 'Math', 'Client', 'op', 'textOf', 'when', 'client', 'session', 'seen'],
  ...['id', 'name', 'address', 'text', 'drivers', 'endpoints', 'show', 'stop', 'standDown'],
];
const IMPORT = /^import (type )?\{([^}]*)\} from '([^']+)';$/gm;
const DECLARATION =
  /^(?:export )?(?:const|using|await using|class|(?:async )?function\*?) (?:\{([\w, ]*)\} =|(\w+)\b)/gm;

type Body = (load: (module: string) => Promise<Variables>, outer: Variables, then: Continuation) => Promise<void>;

const bodies = new Map<string, Body>();
/** The modules that all processes share, because they have no state, clock or network. */
const shared = new Map<string, Variables>();

const scripts = BLOCKS.filter(({ language }) => language === 'ts');

export const textOfProgram = (id: string): string =>
  scripts.find((block) => block.id === id)?.code ?? readFileSync(join(ROOT, id), 'utf8');

/** Returns a package's name, a path from the project's root, or the ID of the block that begins with the file's name. */
function resolve(specifier: string, from: string): string {
  if (/^hexkeep(-client)?$/.test(specifier)) return LIBRARY;
  if (!specifier.startsWith('.')) return specifier;
  const firstLine = `// ${posix.parse(specifier).name}.mts\n`;
  const block = scripts.find(({ code }) => code.startsWith(firstLine));
  return block?.id ?? posix.join(posix.dirname(from), specifier).replace(/\.js$/, '.ts');
}

const importsOf = (id: string): string[] =>
  [...textOfProgram(id).matchAll(IMPORT)].flatMap(([, isType, , from = '']) => (isType ? [] : [resolve(from, id)]));

const isProgram = (id: string): boolean => id.startsWith('examples/') || id.includes('#');

/** A program, and the programs that it imports. */
export const partsOf = (id: string): string[] => [id, ...importsOf(id).filter(isProgram).flatMap(partsOf)];

function moduleOf(id: string): string {
  const text = textOfProgram(id);
  const declared = [...text.matchAll(DECLARATION)].map(([, several, one]) => several ?? one);
  const body = text.replace(/^export /gm, '').replace(IMPORT, (_, isType: string, names: string, from: string) => {
    const values = names.replace(/\btype \w+,?/g, '').replaceAll(' as ', ': ');
    return isType ? '' : `const {${values}} = await $load(${JSON.stringify(resolve(from, id))});`;
  });
  return `export default async ($load, { ${OUTER_NAMES} }, $then) => {{\n${body}\nawait $then({ ${declared} });\n}};`;
}

/** Call it before the simulation starts, whose time would otherwise pass while files are read. */
export async function compile(id: string): Promise<void> {
  for (const part of partsOf(id)) {
    if (bodies.has(part)) continue;
    const folder = temporaryFolder('program');
    try {
      // vitest compiles the file on import.
      const file = join(folder, `${part.replace(/\W/g, '-')}.ts`);
      writeFileSync(file, moduleOf(part));
      bodies.set(part, (await import(pathToFileURL(file).href)).default);
    } finally {
      removeFolder(folder);
    }
    for (const module of importsOf(part).filter((one) => !isProgram(one)))
      shared.set(module, await import(module.endsWith('.ts') ? join(ROOT, module) : module));
  }
}

/** Runs a compiled program. `replaced` has the modules that it gets instead of the real ones. */
export function evaluate(id: string, replaced: Variables, outer: Variables, then: Continuation): Promise<void> {
  const loaded: Variables = { ...Object.fromEntries(shared), ...replaced };
  const load = async (module: string): Promise<Variables> => {
    const keep = (variables: Variables): void => {
      loaded[module] = variables;
    };
    if (!(module in loaded)) await (bodies.get(module) as Body)(load, outer, keep);
    return loaded[module];
  };
  return (bodies.get(id) as Body)(load, outer, then);
}
