// Builds the release beside which this one runs from the repository's history, and runs Node.js with the given
// arguments and with HEXKEEP_PREVIOUS_RELEASE set to that build. The build is kept, so that a replay starts at once.
// It needs `npm run build`.

import { spawn } from 'node:child_process';
import { cachedBuild, RELEASE_0_6 } from '../dist/test/support/harness/release.js';

// jepsen-lite/search/scale/previous-release.ts must describe this release.
const env = { ...process.env, HEXKEEP_PREVIOUS_RELEASE: await cachedBuild(RELEASE_0_6) };
console.log(`To replay a seed of the world "scale", set HEXKEEP_PREVIOUS_RELEASE=${env.HEXKEEP_PREVIOUS_RELEASE}`);
const child = spawn(process.execPath, process.argv.slice(2), { env, stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => process.exit(code ?? 1));
