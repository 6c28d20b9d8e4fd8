// Lists the mechanical mutations of a source file, and compiles them in behind the switch of switch.mjs.
import { parseSync } from 'rolldown/utils';

/**
 * @typedef {{ start: number, end: number }} Span
 * @typedef {object} Mutation
 * @property {string} key Identifies the mutation even after other lines of the file have changed.
 * @property {string} file
 * @property {number} line
 * @property {number} lastLine
 * @property {string} before
 * @property {string} after
 * @property {Span} span The text that is replaced.
 * @property {Span[]} parts The parts of `span` that the replacement keeps. They may contain other mutations.
 * @property {(id: number, ...parts: string[]) => string} switched Returns the replacement.
 */

const OPERATORS = { '<': '<=', '<=': '<', '>': '>=', '>=': '>', '+': '-', '-': '+', '*': '/', '/': '*' };
const FUNCTIONS = { 'Math.min': 'Math.max', 'Math.max': 'Math.min' };
const COMPARISONS = ['===', '!==', '<', '<=', '>', '>=', 'instanceof', 'in'];
/** Assertions and log lines do not change a correct program's results. `super` cannot be removed. */
const IGNORED_CALL = /^(assert\w*|invariant|super)$|\b(log|logger)\??\.(trace|debug|info|warn|error)$/;

const isText = (node) =>
  node.type === 'TemplateLiteral' ||
  typeof node.value === 'string' ||
  (node.type === 'BinaryExpression' && node.operator === '+' && (isText(node.left) || isText(node.right)));
const isJunction = (node) => node.type === 'LogicalExpression' && node.operator !== '??';
const isBoolean = (node) => COMPARISONS.includes(node.operator) || node.operator === '!';
const oneLine = (text) => text.replace(/\s+/g, ' ').trim();

/** The constants that replace `node`, if it is a condition. */
function constantsFor(node, parent, isCondition) {
  if (node.type === 'Literal') return typeof node.value === 'boolean' ? [!node.value] : [];
  if (parent.type === 'ParenthesizedExpression' || !(isCondition || isBoolean(node))) return [];
  if (isJunction(parent)) return node.operator === parent.operator ? [] : [parent.operator === '&&'];
  // A loop whose condition is always true says nothing about the tests.
  return /^(While|DoWhile|For)Statement$/.test(parent.type) ? [false] : [true, false];
}

/** Yields the changes of one node. One that keeps the whole node comes before one that keeps only its operands. */
function* changesOf(node, parent, isCondition, textOf) {
  for (const value of constantsFor(node, parent, isCondition)) {
    const switched = (id, kept) => `__mutation.condition(${id}, (${kept}), ${value})`;
    yield { after: `${value}`, parts: [node], switched };
  }
  const choice =
    (original, mutated) =>
    (id, ...operands) =>
      `__mutation.apply(${id}, ${original}, ${mutated}, ${operands.join(', ')})`;
  if (node.type === 'ExpressionStatement') {
    yield { after: '(removed)', parts: [node], switched: (id, kept) => `{ if (__mutation.keeps(${id})) ${kept} }` };
  } else if (node.type === 'BinaryExpression' && node.operator in OPERATORS && !isText(node)) {
    const { left, right, operator } = node;
    const switched = choice(`(a, b) => a ${operator} b`, `(a, b) => a ${OPERATORS[operator]} b`);
    yield { after: `${textOf(left)} ${OPERATORS[operator]} ${textOf(right)}`, parts: [left, right], switched };
  } else if (node.type === 'CallExpression' && Object.hasOwn(FUNCTIONS, textOf(node.callee))) {
    const name = textOf(node.callee);
    const after = textOf(node).replace(name, FUNCTIONS[name]);
    yield { after, parts: node.arguments, switched: choice(name, FUNCTIONS[name]) };
  }
}

/**
 * Only the code of functions and classes is mutated, so a limit or a table keeps its value.
 * @returns {Mutation[]} A mutation comes before those that it contains.
 */
export function mutationsOf(file, text) {
  const { program, errors } = parseSync(file, text, { preserveParens: true });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0].message}`);
  const textOf = ({ start, end }) => text.slice(start, end);
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const lineAt = (offset) => lineStarts.findLastIndex((start) => start <= offset) + 1;
  const occurrences = new Map();
  const mutations = [];

  function add(span, change) {
    const [line, before, after] = [lineAt(span.start), oneLine(textOf(span)), oneLine(change.after)];
    const name = [file, oneLine(text.slice(lineStarts[line - 1], lineStarts[line])), before, after].join('\n');
    occurrences.set(name, (occurrences.get(name) ?? 0) + 1);
    const key = `${name}\n${occurrences.get(name)}`;
    mutations.push({ ...change, key, file, line, lastLine: lineAt(span.end), before, after, span });
  }

  function isIgnored(node) {
    if (node.type === 'ExpressionStatement' || node.type === 'ChainExpression') return isIgnored(node.expression);
    if (node.type === 'CallExpression') return IGNORED_CALL.test(textOf(node.callee));
    return node.type.startsWith('TS') && !node.type.endsWith('Expression');
  }

  function visit(node, parent, isInFunction, isCondition) {
    if (typeof node?.type !== 'string' || isIgnored(node)) return;
    if (isInFunction) for (const change of changesOf(node, parent, isCondition, textOf)) add(node, change);
    const isInside = isInFunction || /Function|ClassBody/.test(node.type);
    const hasConditions = isCondition && (isJunction(node) || node.type === 'ParenthesizedExpression');
    for (const [field, children] of Object.entries(node)) {
      if (typeof children !== 'object') continue;
      const isTested = field === 'test' ? node.type !== 'SwitchCase' : field === 'left' && node.operator === '&&';
      for (const child of [children].flat()) visit(child, node, isInside, hasConditions || isTested);
    }
  }

  visit(program, undefined, false, false);
  return mutations.sort((a, b) => a.span.start - b.span.start || b.span.end - a.span.end);
}

/**
 * @param {(Mutation & { id: number })[]} mutations In the order of `mutationsOf`.
 * @returns {string} Source that behaves like `text` while none of the mutations is active.
 */
export function instrument(text, mutations, { start, end } = { start: 0, end: text.length }) {
  const [first, ...rest] = mutations.filter(({ span }) => span.start >= start && span.end <= end);
  if (first === undefined) return text.slice(start, end);
  const replacement = first.switched(first.id, ...first.parts.map((part) => instrument(text, rest, part)));
  return text.slice(start, first.span.start) + replacement + instrument(text, rest, { start: first.span.end, end });
}
