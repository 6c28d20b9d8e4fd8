// Finds the declarations that are tagged as internal, and removes them from declaration files. See docs/releasing.md.
import { ts } from './typescript.mjs';

/** Whether the doc comment of a declaration has the tag. */
export const isInternal = (node) => ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');

const parse = (text) => ts.createSourceFile('module.ts', text, ts.ScriptTarget.Latest, true);
const isType = (node) =>
  ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeAliasDeclaration(node);

/** The types of a module and their members, each with a name of the form `Type` or `Type.member`. */
const declarationsOf = (text) =>
  parse(text)
    .statements.filter(isType)
    .flatMap((type) => [
      { name: type.name?.text, node: type },
      ...(type.members ?? type.type.members ?? []).flatMap((node) =>
        node.name === undefined ? [] : [{ name: `${type.name?.text}.${node.name.getText()}`, node }],
      ),
    ]);

/** A declaration that can replace the type wherever it is used, and reaches no other type. */
function opaque({ name, modifiers = [], typeParameters }) {
  const isExported = modifiers.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
  const parameters = typeParameters?.map((parameter) => `${parameter.name.text} = any`).join(', ');
  return `${isExported ? 'export ' : ''}type ${name.text}${parameters ? `<${parameters}>` : ''} = any;`;
}

/**
 * Removes the members that `source` tags from `declarations`, and declares the types that it tags as `any`.
 * @param {string} declarations The text of a declaration file.
 * @param {string} source The text of the same module, possibly of a later version.
 * @returns {string}
 */
export function withoutInternals(declarations, source) {
  if (!source.includes('@internal')) return declarations;
  const tagged = new Set(declarationsOf(source).flatMap(({ name, node }) => (isInternal(node) ? [name] : [])));
  let kept = '';
  let position = 0;
  for (const { name, node } of declarationsOf(declarations)) {
    // The members of a replaced type start before `position`.
    if (!tagged.has(name) || node.pos < position) continue;
    kept += `${declarations.slice(position, node.pos)}\n${isType(node) ? opaque(node) : ''}`;
    position = node.end;
  }
  return kept + declarations.slice(position);
}
