// Reduces the compiler's declarations to those that the package's entry points reach, once the internals are removed.
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ts } from '../release/typescript.mjs';
import { parse, withoutInternals } from './internals.mjs';

const REFERENCE_DIRECTIVE = /^\/\/\/ <reference .*$/gm;

const isLink = (statement) => ts.isImportDeclaration(statement) || ts.isExportDeclaration(statement);
const isExport = (statement) =>
  ts.isExportDeclaration(statement) || statement.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
/** The list in the braces of an import or an export. The other forms have none. */
const listOf = (link) => (link.importClause?.namedBindings ?? link.exportClause)?.elements;

/** The parts of a statement that each bind one name. */
function bindingsOf(statement) {
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations;
  if (!isLink(statement)) return [statement];
  if (ts.isImportDeclaration(statement) && statement.importClause === undefined) return [];
  const { name, namedBindings } = statement.importClause ?? {};
  const isList = listOf(statement) !== undefined && name === undefined;
  if (isList) return listOf(statement);
  const isOfPackage = ts.isImportDeclaration(statement) && !statement.moduleSpecifier.text.startsWith('.');
  if (!isOfPackage) throw new Error(`the public declarations must list the names in: ${statement.getText()}`);
  return [...(name ? [statement.importClause] : []), ...(namedBindings?.elements ?? [namedBindings ?? []].flat())];
}

/** Whether an identifier can refer to a declaration of its module, rather than name a member or a parameter. */
const isReference = (node) => ts.isIdentifier(node) && node.parent.name !== node && node.parent.right !== node;

/** One declaration file, and the parts of it that are reached so far. */
class Module {
  #file;
  #source;
  #moduleAt;
  /** The bindings by name, each with its statement. A type and a value may share a name, and so may overloads. */
  #bindings;
  #reached = new Set();

  /** @param {(file: string) => Module} moduleAt */
  constructor(file, moduleAt) {
    this.#file = file;
    this.#moduleAt = moduleAt;
    this.#source = parse(withoutInternals(readFileSync(file, 'utf8')));
    const all = this.#source.statements.flatMap((statement) =>
      bindingsOf(statement).map((binding) => ({ statement, binding })),
    );
    this.#bindings = Map.groupBy(all, ({ binding }) => binding.name.text);
  }

  /** Reaches the export of this name, or all exports. */
  reachExport(wanted) {
    for (const name of wanted === undefined ? this.#bindings.keys() : [wanted])
      for (const one of this.#bindings.get(name) ?? []) if (isExport(one.statement)) this.#reach(one);
  }

  #reachLocal(name) {
    for (const one of this.#bindings.get(name) ?? []) if (!ts.isExportDeclaration(one.statement)) this.#reach(one);
  }

  #reachIn(specifier, name) {
    if (!specifier.startsWith('.')) return;
    this.#moduleAt(join(dirname(this.#file), specifier.replace(/\.js$/, '.d.ts'))).reachExport(name);
  }

  #reach({ statement, binding }) {
    if (this.#reached.has(binding)) return;
    this.#reached.add(binding);
    const original = (binding.propertyName ?? binding.name).text;
    if (!isLink(statement)) this.#visit(statement);
    else if (statement.moduleSpecifier === undefined) this.#reachLocal(original);
    else this.#reachIn(statement.moduleSpecifier.text, original);
  }

  #visit(node) {
    if (isReference(node)) this.#reachLocal(node.text);
    if (ts.isImportTypeNode(node)) this.#reachIn(node.argument.literal.text, node.qualifier?.getText().split('.')[0]);
    ts.forEachChild(node, (child) => {
      if (child !== node.qualifier) this.#visit(child);
    });
  }

  #print(statement) {
    const reached = bindingsOf(statement).filter((binding) => this.#reached.has(binding));
    if (reached.length === 0) return [];
    const { text } = this.#source;
    const list = isLink(statement) ? listOf(statement) : undefined;
    const start = statement.getStart(this.#source, true);
    if (list === undefined) return text.slice(start, statement.end);
    const names = reached.filter((binding) => list.includes(binding)).map((binding) => binding.getText());
    return `${text.slice(start, list.pos)} ${names.join(', ')}${text.slice(list.end, statement.end)}`;
  }

  /** Without the last line, a declaration file would export everything that it declares. */
  get text() {
    const directives = this.#source.text.match(REFERENCE_DIRECTIVE) ?? [];
    return [...directives, ...this.#source.statements.flatMap((one) => this.#print(one)), 'export {};\n'].join('\n');
  }
}

/**
 * Rewrites the declaration files that `entries` reach, and deletes the others in `folder`.
 * @param {string} folder
 * @param {readonly string[]} entries The declaration files of the entry points.
 */
export function keepPublicDeclarations(folder, entries) {
  /** @type {Map<string, Module>} */
  const modules = new Map();
  const moduleAt = (file) => modules.getOrInsertComputed(file, () => new Module(file, moduleAt));
  for (const entry of entries) moduleAt(resolve(entry)).reachExport();
  for (const file of globSync('**/*.d.ts', { cwd: folder })) rmSync(join(folder, file));
  for (const [file, { text }] of modules) writeFileSync(file, text);
}
