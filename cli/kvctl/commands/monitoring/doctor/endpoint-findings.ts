// The findings that only kvctl can make, from its probes of the endpoints that gave no diagnosis.

import { type DoctorResponse, type Finding, Severity } from '../../../../../proto/gen/diagnostics.js';
import { REPAIRING } from '../../../../../src/errors/waiting-reasons.js';
import { HAS_ALARM } from '../../../connection/reach.js';

export interface EndpointTrouble {
  readonly endpoint: string;
  /** The result of `diagnoseEndpoint`. */
  readonly trouble: string;
}

export const isRepairing = ({ trouble }: EndpointTrouble): boolean => trouble === REPAIRING;

const repairing = ({ endpoint }: EndpointTrouble): Finding => ({
  check: 'state-repair',
  severity: Severity.WARNING,
  summary: `The member at ${endpoint} is repairing its state from its peers.`,
  cause: 'Its state was damaged or had diverged. The other checks count it as down until the repair has finished.',
  action: 'Wait, and keep the other members running. Do not restart or remove it: a restart begins the copy again.',
  members: [],
  memberIds: [],
});

const unusable = ({ endpoint, trouble }: EndpointTrouble, severity: Severity): Finding => ({
  check: 'endpoint',
  severity,
  summary: `The endpoint ${endpoint} is not usable from here.`,
  cause: `Probing it failed: ${trouble}.`,
  action: 'If its member is running, check --endpoints, its --listen-client-urls and the network.',
  members: [],
  memberIds: [],
});

/** A repair comes before the warnings that it causes. */
export function withEndpoints(response: DoctorResponse, troubles: readonly EndpointTrouble[]): DoctorResponse {
  // The endpoint of a member that is down is no further problem.
  const severity = response.membersResponding < response.members ? Severity.NOTE : Severity.WARNING;
  const findings = [
    ...troubles.filter(isRepairing).map(repairing),
    ...response.findings,
    // An alarm has its own finding.
    ...troubles
      .filter((each) => !isRepairing(each) && each.trouble !== HAS_ALARM)
      .map((each) => unusable(each, severity)),
  ];
  return { ...response, findings: findings.sort((a, b) => b.severity - a.severity) };
}
