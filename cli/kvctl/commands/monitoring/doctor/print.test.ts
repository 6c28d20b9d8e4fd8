import { expect, test } from 'vitest';
import { DoctorResponse, Finding, Severity } from '../../../../../proto/gen/diagnostics.js';
import { fileNameOf } from './bundle.js';
import { diagnoseFromMetrics } from './from-metrics.js';
import { diagnosisJson, diagnosisText, exitCodeOf } from './print.js';

const finding = (severity: Severity, summary = 'It is slow.'): Finding => ({
  ...Finding.empty(),
  check: 'slow-disk',
  severity,
  summary,
  cause: 'One two three four five six seven.',
  action: 'Act.',
  members: ['n2'],
  memberIds: [2n ** 63n],
});
const responseOf = (...findings: Finding[]): DoctorResponse => ({
  ...DoctorResponse.empty(),
  findings,
  checks: ['a', 'b'],
  members: 3,
  membersResponding: 3,
  failuresTolerated: 1,
});

test.each([
  [[], 0, 'The cluster is healthy: 2 checks passed.'],
  [[Severity.NOTE], 0, 'The cluster is healthy: 2 checks passed.'],
  [[Severity.WARNING, Severity.NOTE], 6, 'Found 1 warning.'],
  [[Severity.CRITICAL, Severity.WARNING, Severity.WARNING], 7, 'Found 1 critical problem and 2 warnings.'],
])('the severities %j give the exit code %i', (severities, code, verdict) => {
  const response = responseOf(...severities.map((severity) => finding(severity)));
  expect([exitCodeOf(response), diagnosisText(response).split('\n').at(-3)]).toEqual([code, verdict]);
  expect(diagnosisJson(response)).toMatchObject({ healthy: code === 0 });
});

test('a finding is wrapped to the terminal', () => {
  expect(
    diagnosisText(responseOf(finding(Severity.WARNING)), 34)
      .split('\n')
      .slice(0, 4),
  ).toEqual([
    'WARNING   It is slow. [slow-disk]',
    '  Cause:  One two three four five',
    '          six seven.',
    '  Action: Act.',
  ]);
});

test("a member's name can neither forge a line nor become a path", () => {
  expect(diagnosisText(responseOf(finding(Severity.NOTE, 'a\nCRITICAL\x1b[2J')))).toContain(
    'a\\u000aCRITICAL\\u001b[2J',
  );
  expect(fileNameOf('../../etc/\u00e9')).toBe('______etc__');
});

test('JSON has names for severities and hexadecimal IDs', () => {
  expect(diagnosisJson(responseOf(finding(Severity.WARNING)))).toMatchObject({
    findings: [{ severity: 'warning', member_ids: ['8000000000000000'] }],
  });
});

const metrics = (hasLeader: number, up: number): string =>
  `etcd_server_id{server_id="a"} 1\netcd_server_has_leader ${hasLeader}\nhexkeep_peer_up{peer="b"} ${up}\nhexkeep_peer_up{peer="c"} ${up}\n`;

test.each([
  [[metrics(0, 0)], { check: 'quorum-lost', members: ['c', 'n2'] }],
  [[metrics(0, 1)], { check: 'no-leader', members: [] }],
  [[metrics(0, 0), metrics(1, 1)], undefined],
  [['<html>'], undefined],
  [[], undefined],
])('the diagnosis from the metrics %j', (texts, expected) => {
  expect(diagnoseFromMetrics(texts, new Map([['b', 'n2']]), 0)?.findings[0]).toEqual(
    expected && expect.objectContaining(expected),
  );
});
