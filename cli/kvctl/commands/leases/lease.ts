import { LeaseService } from '../../../../proto/gen/rpc.js';
import { Exit, refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { parseInt64, type SyntaxProblem } from '../../syntax/go-format.js';
import { leaseId } from '../keys/operations.js';

/**
 * Parses the only argument as a lease ID. Throws ExitError with the message `missing` unless there is exactly one
 * argument.
 */
export function leaseArgument(text: string): bigint {
  return leaseId(text, 'bad lease ID arg (', '), expecting ID in Hex');
}

export const grant: Run = async (context, [text = '']) => {
  let TTL: number;
  try {
    TTL = Number(parseInt64(text, 10));
  } catch (error) {
    refuse(`bad TTL (${(error as SyntaxProblem).message})`);
  }
  const response = await context.ask(LeaseService.leaseGrant, { TTL }, 'write', {
    text: (reason) => `failed to grant lease (${reason})`,
  });
  (await context.printer()).grant(response);
};

export const revoke: Run = async (context, [text = '']) => {
  const ID = leaseArgument(text);
  const response = await context.ask(LeaseService.leaseRevoke, { ID }, 'write', {
    text: (reason) => `failed to revoke lease (${reason})`,
  });
  (await context.printer()).revoke(ID, response);
};

export const timeToLive: Run = async (context, [text = '']) => {
  const ID = leaseArgument(text);
  const { keys } = context.options<{ keys: boolean }>();
  const response = await context.ask(LeaseService.leaseTimeToLive, { ID, keys }, 'read', {
    exit: Exit.badConnection,
  });
  (await context.printer()).timeToLive(response, keys);
};

export const list: Run = async (context) => {
  const response = await context.ask(LeaseService.leaseLeases, {}, 'read', { exit: Exit.badConnection });
  (await context.printer()).leases(response);
};
