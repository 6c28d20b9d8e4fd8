import { expect, it } from 'vitest';
import { Answer, type DecidedAnswer, WriteId } from '../../../proto/gen/answers.js';
import type { Copier } from './copier.js';
import { RecordCopy } from './record-copy.js';
import type { SourceControl } from './source-control.js';

const recordOf = (name: string, response: string): DecidedAnswer => ({
  id: { ...WriteId.empty(), name },
  answer: { ...Answer.empty(), revision: 5, response: Buffer.from(response) },
});

it('copies a record of several partitions once, and ends with the copy that has its response', async () => {
  const [plain, placed, dropped] = [recordOf('a', 'public'), recordOf('b', 'placed'), recordOf('b', '')];
  const stored: DecidedAnswer[] = [];
  const copier = {
    partition: { store: { revision: 5 } },
    storeRecords: async (records: DecidedAnswer[]) => void stored.push(...records),
  } as unknown as Copier;
  const pages = [dropped, placed, dropped].map((record) => ({ records: [plain, record], isLast: true }));
  const control = { records: async () => pages } as unknown as SourceControl;
  expect(await new RecordCopy(copier).run(control, 'complete', new AbortController().signal)).toBe(true);
  expect(stored).toEqual([plain, dropped, placed]);
});
