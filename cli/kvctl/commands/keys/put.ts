import { KVService } from '../../../../proto/gen/rpc.js';
import type { Run } from '../../syntax/command-spec.js';
import { parseValue, readStdin } from '../../syntax/input.js';
import { warn } from '../../text.js';
import { type PutOptions, putRequest } from './operations.js';

export const put: Run = async (context, args) => {
  const request = putRequest(args, context.options<PutOptions>(), () => parseValue(readStdin(), warn));
  const response = await context.ask(KVService.put, request, 'write');
  (await context.printer()).put(response);
};
