import { KVService } from '../../../proto/gen/rpc.js';
import type { Run } from '../command-spec.js';
import { LineReader } from '../input.js';
import { warn, write } from '../text.js';
import { readTxn } from '../txn-input.js';

export const txn: Run = async (context) => {
  const { interactive } = context.options<{ interactive: boolean }>();
  const connection = await context.connection();
  const prompt = (text: string): void => {
    if (interactive) write(`${text}\n`);
  };
  const request = await readTxn(new LineReader(), prompt, warn);
  const response = await context.call(connection, KVService.txn, request, 'write');
  (await context.printer()).txn(response);
};
