// `dispatch demo`: the geo-cell dispatch demo, for users who have the package but not its sources.

import { type Options, parseOptions } from '../../../../examples/dispatch/options.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8 } from '../../text.js';

export const demo: Run = async ({ commandLine }) => {
  let options: Options;
  try {
    options = parseOptions(new Map([...commandLine.given].map(([{ title }, value]) => [title, toUtf8(value)])));
  } catch (error) {
    refuse(fromUtf8((error as Error).message));
  }
  const { runDemo } = await import('../../../../examples/dispatch/run.js');
  await runDemo(options);
};
