// Parses a source file for the architecture rules: its imports, and its code without comments and string contents.

import { type ParseResult, parseSync, Visitor } from 'rolldown/utils';

export interface Import {
  readonly specifier: string;
  /** Imported names; empty for a default, namespace, bare or dynamic import, and for a re-export. */
  readonly names: readonly string[];
  /** 1-based. */
  readonly line: number;
}

export interface Source {
  /** The text with comments, strings and regular expressions replaced by spaces, so that rules match only code. */
  readonly code: string;
  /** The strings, template parts and regular expressions, as they are written. */
  readonly literals: readonly { readonly text: string; readonly start: number }[];
}

interface Span {
  readonly start: number;
  readonly end: number;
}

function blank(text: string, spans: Span[]): string {
  let code = '';
  for (const { start, end } of spans.sort((a, b) => a.start - b.start))
    code += text.slice(code.length, start) + text.slice(start, end).replace(/[^\n]/g, ' ');
  return code + text.slice(code.length);
}

/** Several rules read every file. */
function cached<T>(read: (text: string, parsed: ParseResult) => T): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => results.getOrInsertComputed(text, () => read(text, parse(text)));
}

function parse(text: string): ParseResult {
  const parsed = parseSync('source.ts', text);
  if (parsed.errors[0] !== undefined) throw new SyntaxError(parsed.errors[0].message);
  return parsed;
}

/** Throws on a syntax error. */
export const scan = cached((text, { program, comments }): Source => {
  const spans: Span[] = [];
  new Visitor({
    TemplateElement: (element) => void spans.push(element),
    Literal(literal) {
      if (typeof literal.value === 'string' || 'regex' in literal) spans.push(literal);
    },
  }).visit(program);
  const literals = spans.map(({ start, end }) => ({ text: text.slice(start, end), start }));
  return { code: blank(text, [...comments, ...spans]), literals };
});

/** Throws on a syntax error. */
export const importsOf = cached((text, parsed): readonly Import[] => {
  const byStart = new Map<number, Import>();
  const add = (source: (Span & { readonly value?: unknown }) | null, names: string[] = []): void => {
    if (typeof source?.value !== 'string' || byStart.has(source.start)) return;
    byStart.set(source.start, { specifier: source.value, names, line: text.slice(0, source.start).split('\n').length });
  };
  for (const { moduleRequest, entries } of parsed.module.staticImports) {
    const names = entries.flatMap(({ importName }) => importName.name ?? []);
    add(moduleRequest, names.length === entries.length ? names : []);
  }
  for (const { entries } of parsed.module.staticExports) for (const { moduleRequest } of entries) add(moduleRequest);
  // The other forms are only in the syntax tree, which takes several times as long to read as to parse.
  if (/\bimport\s*[(/]|\{\s*\}\s*from/.test(text))
    new Visitor({
      ExportNamedDeclaration: ({ source }) => add(source),
      ImportExpression: ({ source }) => add(source),
      TSImportType: ({ source }) => add(source),
    }).visit(parsed.program);
  return [...byStart.values()];
});
