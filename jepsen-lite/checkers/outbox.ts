// Checks an outbox: exactly the committed messages are delivered, in commit order, and their effects happen once.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings, groupBy, inputOf, outputOf } from './findings.js';
import type { Verdict } from './types.js';

const messageOf = (operation: Operation): number => inputOf(operation).number('message');

/**
 * Operations: `add` {message}, `deliver` {message, isTransactional}, and `final` {committed, effects}, both in commit
 * order. A transactional delivery commits an effect with its acknowledgement. Deliveries may repeat. Anomalies:
 * `lost-write`, `lost-message`, `phantom-message`, `out-of-order`, `lost-effect`, `duplicate-effect`, `no-final-read`.
 */
export function checkOutbox(history: History): Verdict {
  const operations = pair(history).filter(({ type }) => type === 'ok');
  const findings = new Findings();
  const final = operations.find(({ f }) => f === 'final');
  if (final === undefined) {
    findings.add('no-final-read', 'the outbox was not read at the end', []);
    return findings.verdict('outbox', {});
  }
  const positions = new Map(
    outputOf(final)
      .list('committed')
      .map((message, i) => [message as number, i]),
  );
  const effects = groupBy(outputOf(final).list('effects'), (message) => message);
  const deliveries = operations.filter(({ f }) => f === 'deliver');
  const byMessage = groupBy(deliveries, messageOf);
  for (const add of operations.filter(({ f }) => f === 'add')) {
    if (!positions.has(messageOf(add)))
      findings.add('lost-write', `the change ${messageOf(add)} is missing`, [add, final]);
  }
  for (const message of positions.keys()) {
    if (!byMessage.has(message)) findings.add('lost-message', `message ${message} was never delivered`, [final]);
  }
  let previous: { readonly position: number; readonly first: Operation } | undefined;
  for (const [message, all] of byMessage) {
    const [first, position] = [all[0] as Operation, positions.get(message)];
    const report = (name: string, what: string, others: readonly Operation[]): void =>
      findings.add(name, `message ${message} ${what}`, [first, ...others]);
    if (position === undefined) {
      report('phantom-message', 'was delivered, but its change was not committed', [final]);
      continue;
    }
    if (previous !== undefined && position < previous.position)
      report('out-of-order', `was first delivered after the later message ${messageOf(previous.first)}`, [
        previous.first,
      ]);
    previous = { position, first };
    const count = effects.get(message)?.length ?? 0;
    if (count > 1) report('duplicate-effect', `took effect ${count} times`, all);
    if (count === 0 && inputOf(first).flag('isTransactional')) report('lost-effect', 'never took effect', [final]);
  }
  return findings.verdict('outbox', { messages: positions.size, deliveries: deliveries.length });
}
