import { expect, it } from 'vitest';
import { DoctorResponse, Severity } from '../../../../../proto/gen/diagnostics.js';
import { REPAIRING } from '../../../../../src/errors/waiting-reasons.js';
import { HAS_ALARM } from '../../../connection/reach.js';
import { withEndpoints } from './endpoint-findings.js';

it('reports a repair in progress before the warnings that it causes, and not as an unusable endpoint', () => {
  const given = [
    { check: 'quorum-lost', severity: Severity.CRITICAL },
    { check: 'member-down', severity: Severity.WARNING },
  ];
  const response = DoctorResponse.decode(DoctorResponse.encode({ members: 3, membersResponding: 1, findings: given }));
  const { findings } = withEndpoints(response, [
    { endpoint: 'n2:2379', trouble: 'connection refused' },
    { endpoint: 'n3:2379', trouble: REPAIRING },
    { endpoint: 'n1:2379', trouble: HAS_ALARM },
  ]);
  expect(findings).toMatchObject([
    given[0],
    { check: 'state-repair', severity: Severity.WARNING, summary: expect.stringContaining('n3:2379') },
    given[1],
    { check: 'endpoint', severity: Severity.NOTE, summary: expect.stringContaining('n2:2379') },
  ]);
});
