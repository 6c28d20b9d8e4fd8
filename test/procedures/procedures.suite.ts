// The procedure suite: `npm run suite -- procedures/procedures`. Add `-t "with learners"` for some scenarios.
// Each scenario runs on etcd and on Hexkeep at the same time, both with default settings.

import { afterAll, beforeAll, describe, it } from 'vitest';
import { requireProgram } from '../support/harness/programs.js';
import { hasRelease, kvdOf, PRE_RELEASE } from '../support/harness/release.js';
import { DISK_SCENARIOS } from './disks.js';
import { MEMBERSHIP_SCENARIOS } from './membership.js';
import { runScenario } from './run.js';
import { UPGRADE_SCENARIOS } from './upgrades.js';
import { type Comparison, problemsOf, tableOf } from './verdict.js';
import { VOLUME_SCENARIOS } from './volumes.js';

const comparisons: Comparison[] = [];

afterAll(() => {
  comparisons.sort((a, b) => a.scenario.localeCompare(b.scenario));
  process.stdout.write(`\n${tableOf(comparisons)}\n`);
});

describe('Hexkeep is no worse than etcd', () => {
  beforeAll(() => requireProgram('etcd'));

  for (const scenario of [...MEMBERSHIP_SCENARIOS, ...VOLUME_SCENARIOS, ...DISK_SCENARIOS]) {
    it.concurrent(scenario.name, async ({ expect }) => {
      const [etcd, hexkeep] = await Promise.all([runScenario(scenario, 'etcd'), runScenario(scenario, 'hexkeep')]);
      comparisons.push({ scenario: scenario.name, etcd, hexkeep });
      expect(problemsOf(hexkeep), hexkeep.logs).toEqual([]);
      // If the etcd cluster never started, nothing was compared.
      expect(etcd.steps.length, etcd.failure).toBeGreaterThan(0);
    });
  }
});

describe.skipIf(!hasRelease(PRE_RELEASE))(`from release ${PRE_RELEASE}`, () => {
  let kvd: string;

  beforeAll(async () => {
    kvd = await kvdOf(PRE_RELEASE);
  }, 120_000);

  for (const scenario of UPGRADE_SCENARIOS) {
    it.concurrent(scenario.name, async ({ expect }) => {
      const hexkeep = await runScenario(scenario, 'hexkeep', kvd);
      comparisons.push({ scenario: scenario.name, hexkeep });
      expect(problemsOf(hexkeep), hexkeep.logs).toEqual([]);
    });
  }
});
