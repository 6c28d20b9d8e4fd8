// Fails if the declarations of the built package can break a program that was written for the baseline, unless
// that break is accepted.
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { unaccepted } from './accepted-breaks.mjs';
import { BASELINE, entryPoints } from './baseline.mjs';
import { Comparison } from './compare-types.mjs';
import { report } from './report.mjs';
import { compilerOptionsOf, ts } from './typescript.mjs';

const current = entryPoints(resolve('.'));
const released = new Map(readdirSync(join(BASELINE, 'api')).map((name) => [name, resolve(BASELINE, 'api', name)]));

const { options } = ts.convertCompilerOptionsFromJson(compilerOptionsOf('.'), resolve('.'));
const program = ts.createProgram([...released.values(), ...current.values()], { ...options, skipLibCheck: false });
const comparison = new Comparison(program);

/** The server's classes are internal. One that its baseline reaches shows that an `@internal` tag was lost. */
function frozenInternals(name, file) {
  if (!name.endsWith('.server.d.mts')) return [];
  return program
    .getSourceFile(file)
    .statements.filter(ts.isClassDeclaration)
    .filter((node) => (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export) === 0)
    .map((node) => `${name}: reaches the unexported class ${node.name.text}; tag the member that exposes it @internal`);
}

/** @returns {string[]} */
function problemsOf(name, file) {
  const built = current.get(name);
  if (built === undefined) return [`${name}: the entry point was removed`];
  if (program.getSourceFile(built) === undefined) return [`${name}: ${built} does not exist`];
  // A type that cannot be resolved is compatible with everything, so the baseline itself must compile.
  const errors = program.getSemanticDiagnostics(program.getSourceFile(file));
  if (errors.length > 0) return errors.map((e) => `${name}: ${ts.flattenDiagnosticMessageText(e.messageText, ' ')}`);
  return [...frozenInternals(name, file), ...comparison.modules(file, built)];
}

const problems = [...released].flatMap(([name, file]) => problemsOf(name, file));
report(unaccepted('.', 'api', problems), 'The exported API is not compatible with the last release.');
