import { expect, it } from 'vitest';
import { TxnExecute } from '../../proto/gen/txn.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { IdempotencyTable } from '../mvcc/tables/idempotency-table.js';
import { Attempts } from './waiting-txns.js';

const OTHERS = 'already used for a different write';

it('users with the same idempotency key run their transactions independently', () => {
  const attempts = new Attempts(new IdempotencyTable());
  const run = (user: string, isolated = true) => {
    const asked = { ...TxnExecute.empty(), once: { name: 'a', number: 1, settled: 0, user, isolated } };
    return attempts.run(asked, () => new Promise(() => {}));
  };
  // The first attempt came through a member that had not yet seen the end of the upgrade.
  const [anna, bob] = [run('anna', false), run('bob')];
  expect(anna).not.toBe(bob);
  expect(run('anna')).toBe(anna);
  expect(run('bob')).toBe(bob);
});

it('only the user who started an attempt in flight can join it', () => {
  const answers = new IdempotencyTable();
  const attempts = new Attempts(answers);
  const run = (user: string, name = 'a', number = 1) => {
    const asked = { ...TxnExecute.empty(), once: { name, number, settled: 0, user, isolated: false } };
    return attempts.run(asked, () => new Promise(() => {}));
  };
  expect(run('anna')).toBe(run('anna'));
  expect(() => run('bob')).toThrow(OTHERS);
  // The idempotency key still belongs to that user.
  const response = Buffer.alloc(0);
  const answer = {
    number: 1,
    fingerprint: 0,
    kind: CommandKind.txn,
    revision: 2,
    response,
    copied: 0,
    responseDropped: false,
  };
  answers.keep({ name: 'b', number: 1, settled: 0, user: 'anna', isolated: false }, answer, 1);
  expect(() => run('bob', 'b', 2)).toThrow(OTHERS);
});
