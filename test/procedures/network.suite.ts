// Bad networks, a slow disk and a crowd of clients, on etcd and on Hexkeep: `npm run suite -- procedures/network`.
// It needs root, and an otherwise idle machine. HEXKEEP_ETCD selects the etcd binary.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { etcdCaption } from '../../bench/clusters/etcd-version.js';
import { namespacesAvailable } from '../../jepsen-lite/real/network/namespaces.js';
import { requireProgram } from '../support/harness/programs.js';
import { hasRelease, kvdOf, RELEASE_0_6 } from '../support/harness/release.js';
import { FAULTS, mixedReleases } from './network/faults.js';
import { Hosts } from './network/hosts.js';
import { DELAY_MS, LOSS_PERCENT, runTrial } from './network/trial.js';
import { detailsOf, lossesOf, summaryOf } from './network/verdict.js';
import { type Comparison, problemsOf, tableOf } from './verdict.js';

describe.runIf((await namespacesAvailable()).ok)('partial failures', () => {
  const comparisons: Comparison[] = [];

  beforeAll(() => requireProgram('etcd'));
  afterAll(() => void process.stdout.write(`\n${etcdCaption()}${tableOf(comparisons)}\n`));

  for (const fault of FAULTS) {
    for (const isLossy of [false, true]) {
      const scenario = `${fault.name} (${isLossy ? `${LOSS_PERCENT}% loss, ${DELAY_MS} ms each way` : 'no loss'})`;
      it(scenario, async () => {
        await using etcdHosts = await Hosts.create();
        await using hexkeepHosts = await Hosts.create();
        const onEtcd = runTrial(fault, 'etcd', etcdHosts, isLossy);
        if (fault.runsAlone) await onEtcd;
        const [etcd, hexkeep] = await Promise.all([onEtcd, runTrial(fault, 'hexkeep', hexkeepHosts, isLossy)]);
        comparisons.push({ scenario, etcd: summaryOf(etcd), hexkeep: summaryOf(hexkeep) });
        const problems = [...problemsOf(hexkeep.outcome), ...lossesOf(hexkeep, etcd)];
        const details = `etcd:\n${detailsOf(etcd)}\nHexkeep:\n${detailsOf(hexkeep)}\n${hexkeep.logs}`;
        expect(problems, details).toEqual([]);
      });
    }
  }

  it.runIf(hasRelease(RELEASE_0_6))(mixedReleases.name, async () => {
    const released = await kvdOf(RELEASE_0_6);
    await using hosts = await Hosts.create();
    const { outcome, logs } = await runTrial(mixedReleases, 'hexkeep', hosts, false, released);
    comparisons.push({ scenario: mixedReleases.name, hexkeep: outcome });
    expect(problemsOf(outcome), logs).toEqual([]);
  });
});
