import { KVService } from '../../../../proto/gen/rpc.js';
import { Exit, ExitError } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { parseInt64, type SyntaxProblem } from '../../syntax/go-format.js';
import { write } from '../../text.js';

export const compaction: Run = async (context, [text = '']) => {
  let revision: number;
  try {
    revision = Number(parseInt64(text, 10));
  } catch (error) {
    throw new ExitError(Exit.error, (error as SyntaxProblem).message);
  }
  const { physical } = context.options<{ physical: boolean }>();
  await context.ask(KVService.compact, { revision, physical }, 'write');
  write(`compacted revision ${revision}\n`);
};
