import { KVService } from '../../../../proto/gen/rpc.js';
import { stalenessMetadata } from '../../../../src/client/connection/options.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { write } from '../../text.js';
import { type GetOptions, getRequest } from './operations.js';

export const get: Run = async (context, args) => {
  const options = context.options<GetOptions & { readonly at: string; readonly stream: boolean }>();
  let request = getRequest(args, options);
  if (options.at !== '') {
    if (options.rev !== 0) refuse('--at and --rev are mutually exclusive: give one');
    const point = (await import('../../syntax/point-in-time.js')).pointFlag('--at', options.at);
    const { revisionAt } = await import('../history/revision-at.js');
    request = { ...request, revision: 'revision' in point ? point.revision : await revisionAt(context, point.timeMs) };
  }
  if (options.maxStaleness < 0) refuse('--max-staleness must not be negative');
  if (options.stream && options.maxStaleness > 0)
    refuse('--stream and --max-staleness are mutually exclusive: give one');
  const metadata = stalenessMetadata({ maxStalenessMs: Math.floor(options.maxStaleness) });
  const response = options.stream
    ? await (await import('./streamed-range.js')).streamedRange(context, request)
    : await context.ask(KVService.range, request, 'read', { metadata });
  const printer = await context.printer();
  if (options.printValueOnly) {
    const { SimplePrinter } = await import('../../output/simple.js');
    if (!(printer instanceof SimplePrinter)) refuse('print-value-only is only for `--write-out=simple`');
    printer.valueOnly = true;
  }
  // etcdctl refuses --count-only in the simple format, where it would print nothing.
  if (options.countOnly && context.global.writeOut === 'simple') write(`${response.count}\n`);
  else printer.get(response);
};
