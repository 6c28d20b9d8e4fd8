// Checks that a standby cluster could take over, and that only one cluster of a pair serves.

import { Severity } from '../../../proto/gen/diagnostics.js';
import type { Check } from './evidence.js';

export const standby: Check = ({ reports }) => {
  const {
    problem = '',
    obstacle = '',
    conflict = '',
  } = reports.find((report) => report.standby !== undefined)?.standby ?? {};
  const action = 'Remove the cause, and check the result with "kvctl standby status".';
  if (conflict !== '') {
    const summary = 'This cluster and its counterpart both accept writes.';
    return [{ severity: Severity.CRITICAL, summary, cause: `Its leader reports: ${conflict}.`, action }];
  }
  if (problem === '' && obstacle === '') return [];
  return [
    {
      severity: obstacle === '' ? Severity.WARNING : Severity.CRITICAL,
      summary:
        obstacle === ''
          ? 'This standby is not copying its source.'
          : 'This standby could not take over from its source.',
      cause: `Its leader reports: ${obstacle || problem}.`,
      action,
    },
  ];
};
