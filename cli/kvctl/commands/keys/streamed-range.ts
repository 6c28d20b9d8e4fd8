// `get --stream`: reads a range through RangeStream, so that the member never holds the whole response.

import { KVService, type RangeRequestInit, type RangeResponse } from '../../../../proto/gen/rpc.js';
import { EndpointsConnection } from '../../../../src/client/connection/connection.js';
import { responsesOf } from '../../../../src/client/connection/responses.js';
import { errors } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';

/** Joins the chunks into one response. --command-timeout limits the wait for each. Throws ExitError. */
export async function streamedRange(context: Context, request: RangeRequestInit): Promise<RangeResponse> {
  const connection = await context.open((settings) => new EndpointsConnection(settings));
  const waiting = {
    signal: undefined,
    interrupted: errors.contextDeadlineExceeded,
    silentMsMax: context.global.commandTimeout,
  };
  const chunks: RangeResponse[] = [];
  try {
    for await (const { rangeResponse } of responsesOf(connection, KVService.rangeStream, request, waiting))
      if (rangeResponse !== undefined) chunks.push(rangeResponse);
  } catch (error) {
    throw await context.failure(error);
  }
  // Only the last chunk has the header and the count.
  const last = chunks.at(-1);
  if (last?.header === undefined) throw new ExitError(Exit.error, 'the server ended the stream before the range');
  return { ...last, kvs: chunks.flatMap(({ kvs }) => kvs) };
}
