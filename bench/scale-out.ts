// `npm run bench -- scale-out`: measures how much more a cluster serves and holds when it has more members.

import { parseOptions } from './scale-out/options.js';
import { runScaleOut } from './scale-out/run.js';

process.exitCode = (await runScaleOut(parseOptions(process.argv.slice(2)))) ? 0 : 1;
