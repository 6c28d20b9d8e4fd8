// Shared by the user and role commands: sends one request and prints the response.

import type { MethodDescriptor } from '../../../../proto/wire.js';
import type { CallKind } from '../../../../src/client/connection/options.js';
import type { Context } from '../../context.js';
import type { AccessOutput } from '../../output/printer.js';

/**
 * `textOf` returns the output of the simple format, as a byte string. `hasNoFields` is true if etcdctl does not support
 * `-w fields` for the command.
 */
export async function requestAndPrint<Req, ReqInit, Res extends AccessOutput['response'], ResInit>(
  context: Context,
  method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
  request: ReqInit,
  kind: CallKind,
  textOf: (response: Res) => string,
  hasNoFields = false,
): Promise<void> {
  const response = await context.ask(method, request, kind);
  // A decoded response is also valid input for the encoder.
  const encoded = method.response.encode(response as unknown as ResInit);
  (await context.printer()).access({ text: textOf(response), response, encoded, hasNoFields });
}
