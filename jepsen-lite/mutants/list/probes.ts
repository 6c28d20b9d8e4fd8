// Bugs that make a probe misreport the role of a cluster. Release 0.5.0 behaved like each of them.

import type { Mutant } from '../types.js';

const SERVING = 'src/server/serving.ts';
const hint = { search: 'recoveries' };

export const probesMutants: readonly Mutant[] = [
  {
    name: 'drill-counts-as-service',
    layer: 'backup',
    what: 'A standby counts as a former primary after a drill: it refuses linearizable reads, and `/health` fails for good.',
    patches: [
      {
        file: 'src/backup/standby/epochs.ts',
        find: '(isPrimary(role) && !isDetached(role.state));',
        replace: 'isPrimary(role);',
      },
    ],
    hint,
  },
  {
    name: 'probe-ignores-the-role',
    layer: 'api',
    what: 'The probe for load balancers passes at a standby and at a superseded cluster: clients are sent where writes fail.',
    patches: [
      {
        file: SERVING,
        find: 'if (!isReadOnly) return undefined;',
        replace: 'if (!isReadOnly || failover.epoch >= 0) return undefined;',
      },
    ],
    hint,
  },
  {
    name: 'probe-passes-in-a-drill',
    layer: 'api',
    what: "The probe for load balancers passes at a detached cluster: the rejoin after a drill deletes clients' writes.",
    patches: [
      {
        file: SERVING,
        find: '(isDetached(standby.failover) ? DETACHED',
        replace: '(isDetached(standby.failover) && standby.isReadOnly ? DETACHED',
      },
    ],
    hint,
  },
  {
    name: 'loading-member-is-unhealthy',
    layer: 'api',
    what: 'The probe for rollouts fails while a standby loads: an orchestrator replaces its containers during a long copy.',
    patches: [
      { file: SERVING, find: "['restart', { ...this.#memberChecks,", replace: "['restart', { ...this.readiness," },
    ],
    hint,
  },
];
