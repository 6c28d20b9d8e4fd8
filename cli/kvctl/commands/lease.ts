import { LeaseService } from '../../../proto/gen/rpc.js';
import type { Run } from '../command-spec.js';
import { Exit, ignoreArguments, onlyArgument, refuse } from '../exit.js';
import { parseInt64, type SyntaxProblem } from '../go-format.js';
import { leaseId } from '../operations.js';

/**
 * Parses the only argument as a lease ID. Throws ExitError with the message `missing` unless there is exactly one
 * argument.
 */
export function leaseArgument(args: readonly string[], missing: string): bigint {
  return leaseId(onlyArgument(args, missing), 'bad lease ID arg (', '), expecting ID in Hex');
}

export const grant: Run = async (context, args) => {
  const text = onlyArgument(args, 'lease grant command needs TTL argument');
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

export const revoke: Run = async (context, args) => {
  const ID = leaseArgument(args, 'lease revoke command needs 1 argument');
  const response = await context.ask(LeaseService.leaseRevoke, { ID }, 'write', {
    text: (reason) => `failed to revoke lease (${reason})`,
  });
  (await context.printer()).revoke(ID, response);
};

export const timeToLive: Run = async (context, args) => {
  const ID = leaseArgument(args, 'lease timetolive command needs lease ID as argument');
  const { keys } = context.options<{ keys: boolean }>();
  const response = await context.ask(LeaseService.leaseTimeToLive, { ID, keys }, 'read', {
    exit: Exit.badConnection,
  });
  (await context.printer()).timeToLive(response, keys);
};

export const list: Run = async (context, args) => {
  ignoreArguments(args);
  const response = await context.ask(LeaseService.leaseLeases, {}, 'read', { exit: Exit.badConnection });
  (await context.printer()).leases(response);
};
