import { KVService } from '../../../../proto/gen/rpc.js';
import type { Run } from '../../syntax/command-spec.js';
import { LineReader } from '../../syntax/input.js';
import { write } from '../../text.js';
import { readTxn } from './txn-input.js';

/** A program may keep the pipe open until it has the result, so the wait for the end of the script is limited. */
const END_WAIT_MS = 1_000;

export const txn: Run = async (context) => {
  const { interactive } = context.options<{ interactive: boolean }>();
  const connection = await context.connection();
  const prompt = (text: string): void => {
    if (interactive) write(`${text}\n`);
  };
  const request = await readTxn(new LineReader(), prompt, process.stdin.isTTY ? 0 : END_WAIT_MS);
  const response = await context.call(connection, KVService.txn, request, 'write');
  (await context.printer()).txn(response);
};
