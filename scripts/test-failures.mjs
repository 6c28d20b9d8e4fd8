// A reporter for vitest that prints each failure in the form that scripts/suite.mjs repeats at the end of its run.
// vitest's JSON results lack the diffs.
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { failureText } from './test-counts.mjs';

/** A message can hold the logs of a cluster, which must not displace the other failures from the end of a log. */
const PART_LENGTH_MAX = 10_000;

const shortened = (text) =>
  text.length <= PART_LENGTH_MAX ? text : `${text.slice(0, PART_LENGTH_MAX)}\n(vitest's report has the rest)`;

/** @param {import('vitest').TestError} error @returns {string} Its message, diff, place and causes. */
function describe({ name = 'Error', message, diff, stacks = [], cause }) {
  const places = stacks.map(({ file, line }) => `at ${relative('.', file)}:${line}`);
  // The default reporter has added this to the name of a cause.
  const kind = name.replace(/^Caused by: /, '');
  const parts = [`${kind}: ${message}`, diff ?? '', places.join('\n')].filter((part) => part !== '');
  const own = parts.map((part) => shortened(stripVTControlCharacters(part))).join('\n');
  return cause?.message === undefined ? own : `${own}\nCaused by ${describe(cause)}`;
}

function print(name, errors = []) {
  if (errors.length > 0) process.stdout.write(failureText(name, errors.map(describe).join('\n')));
}

export default class FailureReporter {
  /** @param {readonly import('vitest/node').TestModule[]} modules */
  onTestRunEnd(modules, unhandledErrors) {
    for (const module of modules) {
      const file = relative('.', module.moduleId);
      print(file, module.errors());
      for (const suite of module.children.allSuites()) print(`${file}: ${suite.fullName}`, suite.errors());
      for (const test of module.children.allTests('failed')) print(`${file}: ${test.fullName}`, test.result().errors);
    }
    for (const error of unhandledErrors) print('an unhandled error', [error]);
  }
}
