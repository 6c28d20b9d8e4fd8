// Removes what is tagged as internal from a declaration file. See docs/releasing.md.
//
// The compiler's `stripInternal` cannot do this: it leaves a class without its constructor, so that `new` accepts no
// arguments, and it leaves the references to a removed type dangling.
import { ts } from '../release/typescript.mjs';

/**
 * No value has the type of its parameter. It stays public, and the parameter is not `never` itself, because `InstanceType`
 * and the `instanceOf` helpers of libraries would refuse the class.
 */
export const CLOSED_CONSTRUCTOR = 'constructor(internal: { notPublic: never });';

/** @param {string} text */
export const parse = (text) => ts.createSourceFile('module.d.ts', text, ts.ScriptTarget.Latest, true);

const isInternal = (node) => ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
const isType = (node) =>
  ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeAliasDeclaration(node);

/** A declaration that can replace the type wherever it is used, and reaches no other type. */
function opaque({ name, modifiers = [], typeParameters }) {
  const isExported = modifiers.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
  const parameters = typeParameters?.map((parameter) => `${parameter.name.text} = any`).join(', ');
  return `${isExported ? 'export ' : ''}type ${name.text}${parameters ? `<${parameters}>` : ''} = any;`;
}

/** @returns {string | undefined} The text that replaces the node and its comment, or undefined if the node stays. */
function replacementOf(node) {
  const isMember = ts.isClassElement(node) || ts.isTypeElement(node);
  if (!(isMember || isType(node)) || !isInternal(node)) return undefined;
  if (ts.isConstructorDeclaration(node)) return `\n    ${CLOSED_CONSTRUCTOR}`;
  return isMember ? '' : `\n${opaque(node)}`;
}

/**
 * Removes the tagged members, closes the tagged constructors, and declares the tagged types as `any`.
 * @param {string} text The text of a declaration file.
 * @returns {string}
 */
export function withoutInternals(text) {
  if (!text.includes('@internal')) return text;
  let kept = '';
  let position = 0;
  const visit = (node) => {
    const replacement = replacementOf(node);
    if (replacement === undefined) return ts.forEachChild(node, visit);
    kept += text.slice(position, node.pos) + replacement;
    position = node.end;
  };
  visit(parse(text));
  return kept + text.slice(position);
}
