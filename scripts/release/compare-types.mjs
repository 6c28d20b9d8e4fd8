// Compares the released and the current declarations of a module, and lists the changes that can break a program.
//
// The compiler's assignability is not enough: it treats two versions of a class with private members as unrelated,
// compares the parameters of methods in both directions, and does not notice that an optional property was removed.
import { CLOSED_CONSTRUCTOR } from '../declarations/internals.mjs';
import { ts } from './typescript.mjs';

const { SymbolFlags, TypeFlags, ModifierFlags, SignatureKind } = ts;

/**
 * Who creates the values of a type. The package may return more and accept more than before, but not less.
 * @typedef {'package' | 'program'} Creator
 */

/** @param {Creator} creator */
const opposite = (creator) => (creator === 'package' ? 'program' : 'package');

/** Orders two versions as [what is supplied, what is expected]. The same call converts that order back. */
const ordered = (old, now, creator) => (creator === 'package' ? [now, old] : [old, now]);

const has = (item, flags) => (item.flags & flags) !== 0;
const hasModifier = ({ valueDeclaration }, flags) =>
  valueDeclaration !== undefined && (ts.getCombinedModifierFlags(valueDeclaration) & flags) !== 0;
const isPrivate = (symbol) => symbol.name.startsWith('#') || hasModifier(symbol, ModifierFlags.Private);
const isOptional = (symbol) => has(symbol, SymbolFlags.Optional);
const isReadonly = (symbol) =>
  hasModifier(symbol, ModifierFlags.Readonly) ||
  (has(symbol, SymbolFlags.GetAccessor) && !has(symbol, SymbolFlags.SetAccessor));
const membersOf = (type) => (type.isUnion() ? type.types : [type]);
const isObject = (type) => has(type, TypeFlags.Object | TypeFlags.Intersection);

/** The index of a type parameter in its list. It is -1 for `this`. */
function positionOf({ symbol }) {
  const [declaration] = symbol.declarations;
  return declaration.parent.typeParameters?.indexOf(declaration) ?? -1;
}

/** Types that are computed from a type parameter, and therefore have no members to compare. */
const DEFERRED = TypeFlags.Conditional | TypeFlags.IndexedAccess | TypeFlags.Index;

export class Comparison {
  #program;
  #checker;
  /** Findings by released type, current type and creator. An entry is empty while its comparison is in progress. */
  #results = new Map();

  /** @param program A compiler program that contains both versions. */
  constructor(program) {
    this.#program = program;
    this.#checker = program.getTypeChecker();
  }

  /**
   * @param {string} oldFile
   * @param {string} nowFile
   * @returns {string[]} Lines of the form `Type.member: what changed`.
   */
  modules(oldFile, nowFile) {
    const checker = this.#checker;
    const current = this.#exportsOf(nowFile);
    const found = [];
    const types = [];
    for (const [name, old] of this.#exportsOf(oldFile)) {
      const now = current.get(name);
      if (
        now === undefined ||
        [SymbolFlags.Value, SymbolFlags.Type].some((kind) => has(old, kind) && !has(now, kind))
      ) {
        found.push(`${name}: is no longer exported`);
        continue;
      }
      if (has(old, SymbolFlags.Value))
        found.push(...this.#types(checker.getTypeOfSymbol(old), checker.getTypeOfSymbol(now), 'package', name));
      if (has(old, SymbolFlags.Type))
        types.push([checker.getDeclaredTypeOfSymbol(old), checker.getDeclaredTypeOfSymbol(now), name]);
    }
    // An exported type that no function or class uses is treated as a result.
    for (const [old, now, name] of types)
      if (!this.#results.get(old)?.has(now)) found.push(...this.#types(old, now, 'package', name));
    return [...new Set(found)];
  }

  #exportsOf(file) {
    const checker = this.#checker;
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(this.#program.getSourceFile(file)));
    return new Map(symbols.map((s) => [s.name, has(s, SymbolFlags.Alias) ? checker.getAliasedSymbol(s) : s]));
  }

  /** @param {Creator} creator */
  #types(old, now, creator, path) {
    // The build declares an internal type as `any`.
    if (old === now || has(old, TypeFlags.Any)) return [];
    if (has(now, TypeFlags.Any)) return [`${this.#nameOf(old) ?? path}: became internal`];
    const results = this.#resultsOf(old, now);
    if (!isObject(old) || !isObject(now)) return this.#values(old, now, creator, path);
    if (this.#isBuiltIn(old) || this.#isBuiltIn(now)) return this.#builtIns(old, now, creator, path);
    // A program cannot imitate a class with private members, so the instances that it passes come from the package.
    const actual = old.getProperties().some(isPrivate) ? 'package' : creator;
    if (results[actual] === undefined) {
      results[actual] = [];
      results[actual] = [...new Set(this.#objects(old, now, actual, this.#nameOf(old) ?? path))];
    }
    return results[actual];
  }

  #resultsOf(old, now) {
    if (!this.#results.has(old)) this.#results.set(old, new Map());
    const byNow = this.#results.get(old);
    if (!byNow.has(now)) byNow.set(now, {});
    return byNow.get(now);
  }

  /** The declared name without the suffix that API Extractor adds to distinguish equal names. */
  #nameOf(type) {
    const symbol = type.isClassOrInterface() ? type.symbol : type.aliasTypeArguments ? undefined : type.aliasSymbol;
    return symbol?.name.replace(/_\d+$/, '');
  }

  #changed(old, now, path) {
    return [`${path}: changed from ${this.#checker.typeToString(old)} to ${this.#checker.typeToString(now)}`];
  }

  /** Compares unions, primitives and type parameters. */
  #values(old, now, creator, path) {
    const checker = this.#checker;
    const [supplied, expected] = ordered(old, now, creator);
    if (old.isUnion() || now.isUnion()) {
      return membersOf(supplied).flatMap((member) => {
        const candidates = membersOf(expected).filter((other) => isObject(other) === isObject(member));
        const named = candidates.filter((other) => isObject(other) && this.#nameOf(other) !== undefined);
        const same = named.filter((other) => this.#nameOf(other) === this.#nameOf(member));
        const trials = (same.length > 0 ? same : candidates).map((other) =>
          this.#types(...ordered(member, other, creator), creator, path),
        );
        if (trials.length === 1 && isObject(member)) return trials[0];
        const fits =
          trials.some((trial) => trial.length === 0) ||
          (trials.length === 0 && checker.isTypeAssignableTo(member, expected));
        if (fits) return [];
        return [
          `${path}: ${creator === 'package' ? 'can now be' : 'no longer accepts'} ${checker.typeToString(member)}`,
        ];
      });
    }
    if (old.isTypeParameter() && now.isTypeParameter() && positionOf(old) === positionOf(now)) return [];
    const isSame = has(old, DEFERRED) && checker.typeToString(old) === checker.typeToString(now);
    return isSame || checker.isTypeAssignableTo(supplied, expected) ? [] : this.#changed(old, now, path);
  }

  /** Whether the type is a tuple, or a class or interface of the language, such as Array or Promise. */
  #isBuiltIn(type) {
    if (this.#checker.isTupleType(type)) return true;
    if (type.symbol === undefined || !has(type.symbol, SymbolFlags.Interface)) return false;
    return type.symbol.declarations.some((node) => this.#program.isSourceFileDefaultLibrary(node.getSourceFile()));
  }

  #builtIns(old, now, creator, path) {
    const checker = this.#checker;
    const [supplied, expected] = ordered(old, now, creator);
    const isSameKind =
      (old.target !== undefined && old.target === now.target) ||
      ['Array', 'Map', 'Set'].some(
        (name) => supplied.symbol?.name === name && expected.symbol?.name === `Readonly${name}`,
      );
    if (!isSameKind) return checker.isTypeAssignableTo(supplied, expected) ? [] : this.#changed(old, now, path);
    const current = checker.getTypeArguments(now);
    return checker
      .getTypeArguments(old)
      .slice(0, old.target.typeParameters?.length ?? 0)
      .flatMap((type, i) =>
        creator === 'package' && has(type, TypeFlags.Void) ? [] : this.#types(type, current[i], creator, path),
      );
  }

  #objects(old, now, creator, path) {
    return [
      ...this.#typeParameters(old.typeParameters, now.typeParameters, 'program', path),
      ...this.#properties(old, now, creator, path),
      ...this.#signatures(old, now, SignatureKind.Call, creator, path),
      ...this.#signatures(old, now, SignatureKind.Construct, creator, `new ${path}`),
      ...this.#checker.getIndexInfosOfType(old).flatMap(({ keyType, type }) => {
        const current = this.#checker.getIndexInfosOfType(now).find((info) => info.keyType === keyType)?.type;
        return current === undefined ? [`${path}[]: was removed`] : this.#types(type, current, creator, `${path}[]`);
      }),
    ];
  }

  #properties(oldType, nowType, creator, path) {
    const checker = this.#checker;
    // The compiler prints a quoted name with the quotes of its declaration, which differ in the baseline.
    const nameOf = (symbol) => checker.symbolToString(symbol).replace(/^'(.*)'$/, '"$1"');
    const publicOf = (type) => new Map(type.getProperties().flatMap((s) => (isPrivate(s) ? [] : [[nameOf(s), s]])));
    const [released, current] = [publicOf(oldType), publicOf(nowType)];
    const found = [];
    for (const [name, old] of released) {
      const now = current.get(name);
      const at = `${path}.${name}`;
      if (now === undefined) found.push(`${at}: was removed`);
      else if (old === now) continue;
      else if (creator === 'package' && isOptional(now) && !isOptional(old)) found.push(`${at}: became optional`);
      else if (creator === 'package' && isReadonly(now) && !isReadonly(old)) found.push(`${at}: became read-only`);
      else if (hasModifier(now, ModifierFlags.Protected) && !hasModifier(old, ModifierFlags.Protected))
        found.push(`${at}: became protected`);
      else found.push(...this.#types(checker.getTypeOfSymbol(old), checker.getTypeOfSymbol(now), creator, at));
    }
    if (creator === 'program')
      for (const [name, now] of current)
        if (!isOptional(now) && (!released.has(name) || isOptional(released.get(name))))
          found.push(`${path}.${name}: became required`);
    return found;
  }

  /** Every overload that the caller may use needs a compatible one on the other side. */
  #signatures(old, now, kind, creator, path) {
    const isCallable = ({ declaration }) =>
      !hasModifier({ valueDeclaration: declaration }, ModifierFlags.NonPublicAccessibilityModifier) &&
      declaration?.getText() !== CLOSED_CONSTRUCTOR;
    const [supplied, expected] = ordered(old, now, creator).map((type) =>
      this.#checker.getSignaturesOfType(type, kind).filter(isCallable),
    );
    return expected.flatMap((signature) => {
      const trials = supplied.map((other) => this.#signature(...ordered(other, signature, creator), creator, path));
      return trials.sort((a, b) => a.length - b.length)[0] ?? [`${path}: can no longer be called`];
    });
  }

  #typeParameters(released = [], current = [], creator, path) {
    const boundOf = (type) => type.getConstraint() ?? this.#checker.getUnknownType();
    const found = released.flatMap((old, i) => {
      const at = `${path}<${old.symbol.name}>`;
      return i < current.length ? this.#types(boundOf(old), boundOf(current[i]), creator, at) : [`${at}: was removed`];
    });
    // Code that names some type arguments must name all that have no default.
    const added = released.length === 0 ? [] : current.slice(released.length).filter((type) => !type.getDefault());
    return [...found, ...added.map((type) => `${path}<${type.symbol.name}>: became required`)];
  }

  #signature(old, now, creator, path) {
    const checker = this.#checker;
    const found = [];
    const typeOf = (parameter) => checker.getTypeOfSymbol(parameter);
    for (const [i, parameter] of old.parameters.entries()) {
      const at = `${path}(${parameter.name})`;
      if (i >= now.parameters.length) found.push(`${at}: was removed`);
      else found.push(...this.#types(typeOf(parameter), typeOf(now.parameters[i]), opposite(creator), at));
    }
    if (creator === 'package') {
      const mayOmit = (parameter) =>
        parameter === undefined ||
        ts.isRestParameter(parameter.valueDeclaration) ||
        checker.isOptionalParameter(parameter.valueDeclaration);
      for (const [i, parameter] of now.parameters.entries())
        if (!mayOmit(parameter) && mayOmit(old.parameters[i]))
          found.push(`${path}(${parameter.name}): became required`);
    }
    found.push(...this.#typeParameters(old.typeParameters, now.typeParameters, opposite(creator), path));
    const [, expected] = ordered(old, now, creator);
    if (has(expected.getReturnType(), TypeFlags.Void)) return found;
    return [...found, ...this.#types(old.getReturnType(), now.getReturnType(), creator, `${path}()`)];
  }
}
