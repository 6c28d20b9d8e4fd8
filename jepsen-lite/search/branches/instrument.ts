// Inserts a probe into every branch of a module. V8's coverage, which c8 reports, does not suffice: it knows neither the
// branches of a function that was never called, nor whether the condition of an `if` without `else` was ever false.

import { parseAst } from 'rolldown/parseAst';
import { REACHED } from './loader.js';

export interface Probe {
  readonly kind: 'branch' | 'function' | 'mark';
  /** What it means if the probe is not reached, or the name of a mark. */
  readonly label: string;
  readonly offset: number;
}

/** An ESTree node. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [field: string]: unknown;
}

/** A comment that names the statement after it as one that the search must reach. */
const MARK = /\/\/ Rare branch: (.+)/g;
const SHORT_CIRCUIT = /^(&&|\|\||\?\?)=?$/;

const isNode = (value: unknown): value is Node => typeof (value as Node | null)?.type === 'string';

/** Probes are numbered from `firstId`. Lines keep their numbers. */
export function instrument(code: string, firstId: number): { code: string; probes: Probe[] } {
  const probes: Probe[] = [];
  const insertions: [offset: number, text: string][] = [];
  const probe = (kind: Probe['kind'], label: string, { start }: Node): string =>
    `${REACHED}[${firstId + probes.push({ kind, label, offset: start }) - 1}] = 1`;

  /** Probes the entry of a block or an expression. Returns the text that must follow it. */
  const onEntry = (node: Node, hit: string): string => {
    const isBlock = node.type === 'BlockStatement';
    insertions.push(isBlock ? [node.start + 1, `${hit};`] : [node.start, `(${hit}, `]);
    return isBlock ? '' : ')';
  };

  const open = (parent: Node, field: string, node: Node): string => {
    const { type, operator } = parent;
    if (field === 'test' && (type === 'IfStatement' || type === 'ConditionalExpression')) {
      insertions.push([node.start, '((']);
      return `) ? (${probe('branch', 'never true', node)}, true) : (${probe('branch', 'never false', node)}, false))`;
    }
    if (field === 'right' && SHORT_CIRCUIT.test(String(operator)))
      return onEntry(node, probe('branch', `right side of ${operator} never evaluated`, node));
    if (field === 'body' && type === 'CatchClause') return onEntry(node, probe('branch', 'nothing caught', parent));
    if (field === 'body' && type.includes('Function')) return onEntry(node, probe('function', 'never called', node));
    if (type === 'SwitchCase' && node === (parent['consequent'] as Node[])[0])
      insertions.push([node.start, `${probe('branch', 'case never taken', parent)};`]);
    return '';
  };

  const probeMarks = (from: number, statement: Node): void => {
    for (const [, name = ''] of code.slice(from, statement.start).matchAll(MARK))
      insertions.push([statement.start, `${probe('mark', name, statement)};`]);
  };

  const visit = (parent: Node): void => {
    for (const [field, value] of Object.entries(parent)) {
      if (typeof value !== 'object') continue;
      const areStatements =
        parent.type === 'BlockStatement' || (parent.type === 'SwitchCase' && field === 'consequent');
      let from = parent.start;
      for (const node of (Array.isArray(value) ? value : [value]).filter(isNode)) {
        if (areStatements) probeMarks(from, node);
        from = node.end;
        const closing = open(parent, field, node);
        visit(node);
        if (closing !== '') insertions.push([node.end, closing]);
      }
    }
  };

  visit(parseAst(code) as unknown as Node);
  // The sort is stable, so insertions at one offset keep their nesting.
  insertions.sort(([a], [b]) => a - b);
  const parts = insertions.map(([offset, text], i) => code.slice(insertions[i - 1]?.[0] ?? 0, offset) + text);
  return { code: parts.join('') + code.slice(insertions.at(-1)?.[0] ?? 0), probes };
}

export const marksIn = (text: string): string[] => [...text.matchAll(MARK)].map(([, name = '']) => name);
