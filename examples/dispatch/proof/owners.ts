// Only the current owner of a cell's lane commits in that cell, and every change of a ride is such a commit.

import { laneOf } from '../../../src/client/recipes/ownership/lanes.js';
import { type Commit, type Findings, hasEnded, type Rules } from './commit.js';

export class OwnerRules implements Rules {
  readonly #findings: Findings;
  /** The token of each lane's owner, which is the revision at which its key was created. */
  readonly #tokens = new Map<string, number>();
  /** The token under which each ride began. */
  readonly #firstTokens = new Map<string, number | undefined>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  check(commit: Commit): void {
    const { revision } = commit;
    const findings = this.#findings;
    // A cell that had keys in two lanes would have two leaders.
    for (const { lane, cell } of commit.changes)
      if (cell !== '' && lane !== laneOf(cell))
        findings.violation(cell, `has a key in ${lane} instead of ${laneOf(cell)}`, revision);
    for (const { lane, cell, after } of commit.all('signature')) {
      const token = this.#tokens.get(lane);
      if (after === undefined || after.token === token) continue;
      const text = `${after.dispatcher} wrote with token ${after.token} while ${token ?? 'nobody'} led`;
      findings.violation(cell, text, revision);
    }
    for (const { lane, cell, id, before, after } of commit.all('ride')) {
      const token = this.#tokens.get(lane);
      if (token === undefined) findings.violation(id, 'changed while its cell had no leader', revision);
      if (commit.find('signature', cell)?.after === undefined)
        findings.violation(id, 'changed by no method of its cell', revision);
      if (before === undefined) this.#firstTokens.set(id, token);
      if (hasEnded(after) && this.#firstTokens.get(id) !== token) findings.counts.handedOver++;
    }
    for (const { lane, before, after } of commit.all('owner')) {
      if (after === undefined) this.#tokens.delete(lane);
      if (after === undefined || before !== undefined) continue;
      this.#tokens.set(lane, revision);
      findings.counts.ownerChanges++;
    }
  }
}
