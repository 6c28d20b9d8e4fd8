import type { Mutant } from '../types.js';

/** Bugs of releases 0.4.0 and 0.5.0 that only careless programs meet. The general checks must find them. */
export const carelessMutants: readonly Mutant[] = [
  {
    name: 'failed-put-revokes-lease',
    layer: 'client',
    what: 'A put with a TTL revokes its lease after any failure: if only the response was lost, the key is deleted.',
    patches: [
      {
        file: 'src/client/kv/expiring.ts',
        find: '    if (hasResponse) await revokeIfUnused(connection, lease);',
        replace: `    void connection.unary(LeaseService.leaseRevoke, { ID: lease }, 'read').catch(() => {});
    if (hasResponse) await revokeIfUnused(connection, lease);`,
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'odd-result-fails-step',
    layer: 'client',
    what: "A saga's step counts as failed if its result is not JSON: the saga is compensated, but keeps the step's effect.",
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: '    return call.usesTx && stored.value',
        replace:
          "    call.mayHaveEffect = stored.dropped.length === 0;\n    if (!call.mayHaveEffect) throw new Aborted('the result is not JSON');\n    return call.usesTx && stored.value",
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'throw-is-no-doubt',
    layer: 'client',
    what: "A saga takes a step's throw for a refusal: it is compensated, but keeps the step's effect.",
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: 'if (aborted === undefined) throw error;',
        replace: 'call.mayHaveEffect = false;\n    if (aborted === undefined) throw error;',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'dropped-part-reads-as-missing',
    layer: 'client',
    what: "A dropped part of a step's result reads as undefined: the compensation finds no ID, and the saga keeps the step's effect.",
    patches: [
      {
        file: 'src/client/recipes/saga/result.ts',
        find: 'names } of dropped) {',
        replace: 'names } of dropped.slice(0, 0)) {',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'instance-is-stored-as-json',
    layer: 'client',
    what: 'The check of stored values accepts any instance: a Date is read back as a string, and an Error as an empty object.',
    patches: [
      {
        file: 'src/client/base/storable.ts',
        find: 'if (!isData || hasToJson(value))',
        replace: 'if (!isData && types.isPromise(value))',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'abort-ends-doubt',
    layer: 'client',
    what: 'A step that aborts ends the doubt of its earlier attempts: the saga is compensated, but keeps their effect.',
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: 'giveUp(describeError(error), call.isInDoubt || call.mayHaveEffect)',
        replace: 'giveUp(describeError(error), call.mayHaveEffect)',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'compensation-overtakes-step',
    layer: 'client',
    what: "A compensation does not wait for a call of its step that has timed out: the call's effect comes later, and remains.",
    patches: [
      {
        file: 'src/client/recipes/saga/runner.ts',
        find: 'if (mayBeOvertaken) this',
        replace: 'if (mayBeOvertaken && attempt < 0) this',
      },
    ],
    hint: { search: 'library' },
  },
  {
    name: 'write-beside-is-repeated',
    layer: 'client',
    what: 'A transaction does not notice a direct write of its function: each retry repeats it.',
    patches: [
      {
        file: 'src/client/stm/writes-beside.ts',
        find: 'this.#writer ??= run;',
        replace: 'if (this.#writer === undefined) return;',
      },
    ],
    hint: { search: 'library' },
  },
];
