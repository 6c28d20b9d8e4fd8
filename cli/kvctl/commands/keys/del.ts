import { KVService } from '../../../../proto/gen/rpc.js';
import type { Run } from '../../syntax/command-spec.js';
import { type DelOptions, delRequest } from './operations.js';

export const del: Run = async (context, args) => {
  const request = delRequest(args, context.options<DelOptions>());
  const response = await context.ask(KVService.deleteRange, request, 'write');
  (await context.printer()).del(response);
};
