// Checks a service registry in which every registration has its own ID.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Fields, Findings, groupBy, inputOf, outputOf } from './findings.js';
import type { Verdict } from './types.js';

const versionOf = (write: Operation): number => inputOf(write).number('version');
const isWrite = ({ f }: Operation): boolean => f === 'register' || f === 'update';

const shownBy = (read: Operation): Map<string, number> =>
  new Map(
    outputOf(read)
      .list('instances')
      .map((one) => new Fields(one, `an instance at ${read.index}`))
      .map((fields) => [fields.text('id'), fields.number('version')]),
  );

/**
 * Operations: `register` and `update` with an `id` and an increasing `version`; `close` with an `id`; `list`, a
 * linearizable read of the `instances`; and `final`, a list or live list some time after the faults have ended. An
 * instance may be missing from a `list`, because its session may be lost, but not from a `final` one.
 */
export function checkRegistry(history: History): Verdict {
  const operations = pair(history);
  const reads = operations
    .filter(({ f, type }) => (f === 'list' || f === 'final') && type === 'ok')
    .map((read) => ({ read, shown: shownBy(read) }));
  const changes = operations.filter((operation) => isWrite(operation) || operation.f === 'close');
  const byId = groupBy(changes, (operation) => inputOf(operation).text('id'));
  const findings = new Findings();
  for (const { read, shown } of reads) {
    for (const [id, version] of shown) {
      const writes = (byId.get(id) ?? []).filter(isWrite);
      const newer = writes.find(
        (write) => write.type === 'ok' && write.endIndex < read.index && versionOf(write) > version,
      );
      if (!writes.some((write) => versionOf(write) === version && write.index < read.endIndex)) {
        findings.add('phantom', `${id} is listed with version ${version}, which it has not registered`, [read]);
      } else if (newer !== undefined) {
        findings.add('stale', `${id} is listed with version ${version} after its update`, [newer, read]);
      }
    }
  }
  for (const [id, own] of byId) {
    // A registration that failed has closed itself.
    const end = own.find(({ f, type }) => f === 'close' || (f === 'register' && type !== 'ok'));
    const last = own.findLast(isWrite);
    const gone = reads.find(({ read, shown }) => end?.type === 'ok' && read.index > end.endIndex && !shown.has(id));
    for (const { read, shown } of reads) {
      if (gone !== undefined && read.index > gone.read.endIndex && shown.has(id)) {
        findings.add('resurrected', `${id} is listed again after it was closed`, [gone.read, read]);
      } else if (read.f !== 'final') continue;
      else if (end !== undefined && shown.has(id))
        findings.add('leaked', `${id} is closed but still listed`, [end, read]);
      else if (end === undefined && last !== undefined && shown.get(id) !== versionOf(last)) {
        findings.add('missing', `${id} is open, but not listed with version ${versionOf(last)}`, [last, read]);
      }
    }
  }
  return findings.verdict('registry', { registrations: byId.size, reads: reads.length });
}
