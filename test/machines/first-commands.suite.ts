// Runs a new user's first commands from the packages, on machines that differ from ours.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { VERSION } from '../../src/version.js';
import { install, output } from '../package/project.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { runDemo, runGettingStarted, runPlainServer, runReadmeExample } from './first-commands.js';
import { KINDS } from './kinds.js';
import { IS_ROOT, Machine } from './machine.js';

describe.runIf(IS_ROOT)('the first commands', () => {
  let folder: string;
  let project: string;

  beforeAll(async () => {
    folder = temporaryFolder('machines');
    project = join(folder, 'project');
    // The test run has already built the package, so skip the build script.
    await output(ROOT, 'npm', 'pack', '--ignore-scripts', '--pack-destination', folder);
    await output(ROOT, process.execPath, join('scripts', 'release', 'pack-client.mjs'), folder);
    const [server = '', client = ''] = ['hexkeep', 'hexkeep-client'].map((name) =>
      join(folder, `${name}-${VERSION}.tgz`),
    );
    await install(project, server, client);
  });
  afterAll(() => removeFolder(folder));

  for (const kind of KINDS) {
    it(`work with ${kind.name}`, async () => {
      await using machine = await Machine.start(kind, project);
      await machine.run(kind.proof);
      await runPlainServer(machine);
      await runReadmeExample(machine);
      await runGettingStarted(machine);
      await runDemo(machine);
    });
  }
});
