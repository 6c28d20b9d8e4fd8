// The model's workload on real members while single system calls of one member fail.

import { expect, it } from 'vitest';
import { SITES } from '../../jepsen-lite/real/disk/call-sites.js';
import { diskShim } from '../../jepsen-lite/real/disk/shim.js';
import type { Verdict } from '../../jepsen-lite/real/syscalls/faulted-cluster.js';
import { failSystemCalls } from '../../jepsen-lite/real/syscalls/run.js';

const shim = await diskShim();

it.runIf(shim.ok)(
  'failed system calls cause no wrong response, divergence or outage',
  { timeout: 900_000 },
  async () => {
    const verdicts: Verdict[] = [];
    await failSystemCalls({
      failures: 100,
      seed: 1,
      sites: SITES,
      onRound: () => {},
      onVerdict: (one) => verdicts.push(one),
    });
    expect(verdicts.flatMap(({ anomalies }) => anomalies)).toEqual([]);
    expect(verdicts[0]?.operations).toBeGreaterThan(200);
  },
);
