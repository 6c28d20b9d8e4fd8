// Checks that a standby cluster could take over.

import { Severity } from '../../../proto/gen/diagnostics.js';
import type { Check } from './evidence.js';

export const standby: Check = ({ reports }) => {
  const { problem = '', obstacle = '' } = reports.find((report) => report.standby !== undefined)?.standby ?? {};
  if (problem === '' && obstacle === '') return [];
  return [
    {
      severity: obstacle === '' ? Severity.WARNING : Severity.CRITICAL,
      summary:
        obstacle === ''
          ? 'This standby is not copying its source.'
          : 'This standby could not take over from its source.',
      cause: `Its leader reports: ${obstacle || problem}.`,
      action: 'Remove the cause, and check the result with "kvctl standby status".',
    },
  ];
};
