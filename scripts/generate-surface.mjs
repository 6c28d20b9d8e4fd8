// Writes the public types of the client library as data, from which the `library` search world draws its careless
// programs. Run by `npm run generate`; `--check` only compares.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compilerOptionsOf, ts } from './release/typescript.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const entry = join(root, 'src', 'client', 'index.ts');
const folder = join(root, 'jepsen-lite', 'search', 'library', 'careless');
const instancesFile = join(folder, 'instances.ts');
const program = ts.createProgram(
  [entry, instancesFile],
  ts.convertCompilerOptionsFromJson(compilerOptionsOf(root), root).options,
);
const checker = program.getTypeChecker();
const instances = checker.getTypeAtLocation(
  program.getSourceFile(instancesFile).statements.find(ts.isInterfaceDeclaration),
);

const PRIMITIVES = ['String', 'Number', 'BigInt', 'Boolean'];
const WRAPPERS = {
  Promise: 'promise',
  AsyncGenerator: 'yields',
  IterableIterator: 'yields',
  Array: 'list',
  ReadonlyArray: 'list',
};
/** Type aliases whose functions a program calls. */
const CALLED_ALIASES = ['CellClient', 'CellSender', 'MethodContext'];
/** Interfaces whose values a program gets from the library. */
const GIVEN_INTERFACES = ['CellValues', 'Timers'];
const HIDDEN = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;

/** The members of each class and interface of the library that its exports lead to. */
const types = new Map();

const isOwn = (symbol) => symbol.declarations?.[0].getSourceFile().fileName.startsWith(join(root, 'src')) === true;

const isGiven = (symbol) => Boolean(symbol?.flags & ts.SymbolFlags.Class) || GIVEN_INTERFACES.includes(symbol?.name);

const isInternalTag = ({ name }) => name === 'internal';

function isPublic(symbol) {
  const declaration = symbol.declarations?.[0];
  if (symbol.name.startsWith('#') || (declaration && ts.getCombinedModifierFlags(declaration) & HIDDEN)) return false;
  return !symbol.getJsDocTags(checker).some(isInternalTag);
}

function membersOf(type) {
  const members = checker.getPropertiesOfType(type).filter(isPublic);
  const nameOf = ({ name, flags }) =>
    name.replace(/^__@(\w+)@\d+$/, '@$1') + (flags & ts.SymbolFlags.Optional ? '?' : '');
  return Object.fromEntries(members.map((member) => [nameOf(member), shapeOf(checker.getTypeOfSymbol(member))]));
}

function functionOf(signature) {
  // This turns a rest parameter of a tuple type into parameters, which have no declarations.
  const [expanded] = checker.getExpandedParameters(signature);
  const parameters = expanded.map((parameter) => {
    const { valueDeclaration: declaration, name } = parameter;
    const isOptional = declaration
      ? checker.isOptionalParameter(declaration)
      : ts.getCheckFlags(parameter) & ts.CheckFlags.OptionalParameter;
    const suffix = isOptional ? '?' : '';
    return [declaration?.dotDotDotToken ? `...${name}` : name + suffix, shapeOf(checker.getTypeOfSymbol(parameter))];
  });
  return { takes: Object.fromEntries(parameters), returns: shapeOf(signature.getReturnType()) };
}

function unionOf(type) {
  const shapes = type.types.filter(({ flags }) => !(flags & ts.TypeFlags.Undefined)).map(shapeOf);
  const distinct = [...new Map(shapes.map((shape) => [JSON.stringify(shape), shape])).values()];
  return distinct.length === 1 ? distinct[0] : { oneOf: distinct };
}

/** Only named types have methods that programs call. */
function classOf(name, members) {
  types.set(name, { kind: 'class', members });
  return name;
}

/** See `Shape` in shapes.ts. */
function shapeOf(type) {
  const { flags, symbol } = type;
  if (flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown | ts.TypeFlags.TypeParameter | ts.TypeFlags.Conditional)) {
    return type.isThisType ? symbol.name : 'unknown';
  }
  if (flags & (ts.TypeFlags.VoidLike | ts.TypeFlags.Never | ts.TypeFlags.Null)) return 'void';
  if (flags & ts.TypeFlags.BooleanLiteral) return 'boolean';
  if (flags & ts.TypeFlags.ESSymbol) return 'symbol';
  const primitive = PRIMITIVES.find((name) => flags & ts.TypeFlags[name]);
  if (primitive !== undefined) return primitive.toLowerCase();
  if (type.isLiteral()) return { is: type.value };
  if (type.isUnion()) return unionOf(type);
  // Of several overloads, the first has the most parameters.
  const [signature] = type.getCallSignatures();
  if (signature !== undefined) return functionOf(signature);
  if (checker.isTupleType(type)) return { fields: { ...checker.getTypeArguments(type).map(shapeOf) } };
  const alias = (type.aliasSymbol ?? (type.isIntersection() ? type.types[0].aliasSymbol : undefined))?.name;
  if (CALLED_ALIASES.includes(alias)) return classOf(alias, membersOf(type));
  const [whole] = type.aliasSymbol?.name === 'Pick' ? type.aliasTypeArguments : [];
  if (whole !== undefined && isGiven(whole.symbol)) return classOf(`Picked${whole.symbol.name}`, membersOf(type));
  if (!(symbol?.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) return { fields: membersOf(type) };
  const { name } = symbol;
  if (name in WRAPPERS) return { [WRAPPERS[name]]: shapeOf(checker.getTypeArguments(type)[0]) };
  if (isOwn(symbol) && !types.has(name) && !type.getProperty('stack')) {
    // The entry ends the recursion of a type that refers to itself.
    types.set(name, {});
    const kind = isGiven(symbol) ? 'class' : 'interface';
    const instance = instances.getProperty(name);
    const described = instance ? checker.getTypeOfSymbol(instance) : checker.getDeclaredTypeOfSymbol(symbol);
    types.set(name, { kind, members: membersOf(described) });
  }
  return name;
}

/** The functions, the constants and the documented constructors. */
function exportsOf(module) {
  return checker.getExportsOfModule(module).flatMap((alias) => {
    const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
    if (!(symbol.flags & ts.SymbolFlags.Value) || !isOwn(symbol) || !isPublic(symbol)) return [];
    const type = checker.getTypeOfSymbol(symbol);
    if (symbol.flags & ts.SymbolFlags.Class) {
      const exported = new Set(checker.getExportsOfModule(module).map(({ name }) => name));
      const isUsable = ({ parameters, declaration }) =>
        declaration?.jsDoc !== undefined &&
        parameters.every((one) => {
          const { symbol: named } = checker.getTypeOfSymbol(one);
          return named === undefined || !isOwn(named) || exported.has(named.name);
        });
      const usable = type
        .getConstructSignatures()
        .filter((one) => isUsable(one) && !one.getJsDocTags().some(isInternalTag));
      return usable.map((signature) => [`new ${alias.name}`, functionOf(signature)]);
    }
    const shape = shapeOf(type);
    return [[alias.name, shape.fields === undefined ? shape : classOf(alias.name, shape.fields)]];
  });
}

classOf('library', Object.fromEntries(exportsOf(checker.getSymbolAtLocation(program.getSourceFile(entry)))));

const lines = [...types.keys()].sort().map((name) => `  ${name}: ${JSON.stringify(types.get(name))},`);
const text = `// Written by scripts/generate-surface.mjs from the declarations of src/client. Do not edit it.

import type { NamedType } from './shapes.js';

// biome-ignore format: one line for each type
export const SURFACE: Readonly<Record<string, NamedType>> = {
${lines.join('\n').replace(/"(\w+)":/g, '$1:')}
};
`;

const file = join(folder, 'surface.ts');
if (!process.argv.includes('--check')) writeFileSync(file, text);
else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
  process.stderr.write(`${file} is out of date: run "npm run generate"\n`);
  process.exitCode = 1;
}
