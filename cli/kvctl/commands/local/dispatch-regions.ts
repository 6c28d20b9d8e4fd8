// `dispatch regions`: the demo of two regions that stand alone.

import { keptText } from '../../../../examples/dispatch/kept-files.js';
import { RegionsDemo } from '../../../../examples/dispatch/two-regions/demo.js';
import { describe } from '../../../../examples/dispatch/two-regions/report.js';
import { Exit, refuse, SilentExit } from '../../exit.js';
import { anyAbort, untilHangup, untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, write, writeError } from '../../text.js';

const CUT_MS_MIN = 5_000;

export const regions: Run = async (context) => {
  const { cut } = context.options<{ readonly cut: number }>();
  if (cut < CUT_MS_MIN) refuse('--cut must be 5s or more');
  const say = (line: string): void => write(fromUtf8(`${line}\n`));
  const demo = new RegionsDemo(cut, say);
  let hasFailed = true;
  try {
    const reports = await Promise.race([demo.run(), anyAbort(untilInterrupted(), untilHangup())]);
    hasFailed = reports?.some(({ problems }) => problems.length > 0) === true;
    if (reports === undefined) throw new SilentExit(Exit.interrupted);
    for (const report of reports) say(describe(report));
    if (hasFailed) throw new SilentExit(Exit.error);
  } finally {
    await demo.close(hasFailed);
    if (hasFailed) writeError(fromUtf8(`dispatch: ${keptText(demo.folder)}\n`));
  }
};
