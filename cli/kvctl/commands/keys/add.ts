import { KVService } from '../../../../proto/gen/rpc.js';
import { clientErrors, errors } from '../../../../src/errors.js';
import { Exit, ExitError } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { type AddOptions, addRequest } from './operations.js';

export const add: Run = async (context, args) => {
  const success = [{ requestAdd: addRequest(args, context.options<AddOptions>()) }];
  const printer = await context.printer();
  const { header, responses } = await context.ask(KVService.txn, { success }, 'once').catch((error: unknown) => {
    // This is how a server rejects an operation that it does not know.
    const isUnknown = error instanceof ExitError && error.message.includes(errors.keyNotFound().message);
    throw isUnknown ? new ExitError(Exit.error, clientErrors.addUnknown().message) : error;
  });
  const response = responses[0]?.responseAdd;
  if (response === undefined) throw new ExitError(Exit.error, clientErrors.malformedResponse(undefined).message);
  printer.add({ ...response, header });
};
