// Parses a source file for the architecture rules: its imports, and its code without comments and string contents.

import { parseSync, Visitor } from 'rolldown/utils';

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
  readonly imports: readonly Import[];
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
const scanned = new Map<string, Source>();

/** Throws on a syntax error. */
export function scan(text: string): Source {
  const source = scanned.get(text) ?? parse(text);
  scanned.set(text, source);
  return source;
}

function parse(text: string): Source {
  const { program, comments, errors } = parseSync('source.ts', text);
  if (errors[0] !== undefined) throw new SyntaxError(errors[0].message);
  const spans: Span[] = [...comments];
  const imports: Import[] = [];
  const add = (source: (Span & { readonly value?: unknown }) | null, names: string[] = []): void => {
    if (typeof source?.value !== 'string') return;
    imports.push({ specifier: source.value, names, line: text.slice(0, source.start).split('\n').length });
  };
  new Visitor({
    ImportDeclaration({ source, specifiers }) {
      const names = specifiers.flatMap((one) =>
        one.type === 'ImportSpecifier' && one.imported.type === 'Identifier' ? one.imported.name : [],
      );
      add(source, names.length === specifiers.length ? names : []);
    },
    ExportNamedDeclaration: ({ source }) => add(source),
    ExportAllDeclaration: ({ source }) => add(source),
    ImportExpression: ({ source }) => add(source),
    TSImportType: ({ source }) => add(source),
    TemplateElement: (element) => void spans.push(element),
    Literal(literal) {
      if (typeof literal.value === 'string' || 'regex' in literal) spans.push(literal);
    },
  }).visit(program);
  const literals = spans.slice(comments.length).map(({ start, end }) => ({ text: text.slice(start, end), start }));
  return { code: blank(text, spans), imports, literals };
}
