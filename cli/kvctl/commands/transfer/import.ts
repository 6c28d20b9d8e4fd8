// `import`: writes the keys in a file of `export` to the cluster.

import { createReadStream } from 'node:fs';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import { withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, write } from '../../text.js';
import { Spool } from '../history/undo/spool.js';
import { LEASED, makePlan, type Plan } from './plan.js';
import { entriesIn } from './read-file.js';
import { RecipeCheck } from './recipe-check.js';
import { EXISTING, KeyRefused, type Outcome, Target } from './target.js';

interface ImportOptions {
  readonly acceptReordering: boolean;
  readonly destPrefix: string;
  readonly dryRun: boolean;
  readonly existing: string;
  readonly leased: string;
  readonly prefix: string;
}

type Totals = Record<Outcome, number>;

const noTotals = (): Totals => ({ created: 0, overwritten: 0, unchanged: 0, kept: 0 });

const choice = <T extends string>(flag: string, given: string, choices: readonly T[]): T =>
  choices.find((one) => one === given) ?? refuse(`--${flag} must be one of ${choices.join(', ')}`);

/** Adds to an error what the import has done. */
function failure(error: unknown, outcome: string): ExitError {
  if (error instanceof ExitError) return new ExitError(error.exit, `${error.message}. ${outcome}`);
  return new ExitError(Exit.error, `${fromUtf8((error as Error).message)}. ${outcome}`);
}

/** Returns what the import would do. Throws ExitError if it must not begin. */
async function preview(plan: Plan, target: Target, acceptsReordering: boolean): Promise<Totals> {
  const [totals, recipes] = [noTotals(), new RecipeCheck(plan.recipes)];
  let done = 0;
  await withProgress('Comparing', 'keys', async (progress) => {
    for await (const batch of plan.batches())
      await target.compare(batch, (entry, outcome) => {
        totals[outcome]++;
        recipes.add(entry, outcome);
        progress.update(++done, plan.keys);
      });
  });
  await recipes.check(target, acceptsReordering);
  return totals;
}

/** Says how to go on after `error` has ended the writing. */
const adviceAfter = (error: unknown): string =>
  error instanceof KeyRefused
    ? 'Until that is resolved, the import stops at this key again'
    : 'Running the import again writes the rest';

async function apply(plan: Plan, target: Target): Promise<Totals> {
  const totals = noTotals();
  const signal = untilInterrupted();
  let done = 0;
  try {
    await withProgress('Importing', 'keys', async (progress) => {
      for await (const batch of plan.batches()) {
        if (signal.aborted) throw new ExitError(Exit.interrupted, 'interrupted');
        await target.write(batch, (_, outcome) => {
          totals[outcome]++;
          progress.update(++done, plan.keys);
        });
      }
    });
    return totals;
  } catch (error) {
    const written = `${totals.created + totals.overwritten} of ${plan.keys} keys were written`;
    const doubt = target.isInDoubt ? ', and perhaps those of one more transaction' : '';
    throw failure(error, `${written}${doubt}. ${adviceAfter(error)}`);
  }
}

function report(context: Context, totals: Totals, skipped: number): void {
  const { dryRun } = context.options<ImportOptions>();
  const amounts = Object.entries(totals).map(([outcome, count]) => `${count} ${outcome}`);
  const text = `${dryRun ? 'Dry run, nothing was written' : 'Imported'}: ${amounts.join(', ')}, ${skipped} with leases skipped`;
  write(`${printsJson(context) ? JSON.stringify({ ...totals, skipped, applied: !dryRun }) : text}\n`);
}

export const importKeys: Run = async (context, [name = '']) => {
  const options = context.options<ImportOptions>();
  const target = new Target(context, choice('existing', options.existing, EXISTING));
  const leased = choice('leased', options.leased, LEASED);
  // An unsupported format is refused before anything is written.
  printsJson(context);
  if (context.isGiven('dest-prefix') && options.destPrefix === '')
    refuse('--dest-prefix is empty and would be ignored: give it a value, or leave it out');
  const selection = {
    prefix: context.isGiven('prefix') ? options.prefix : undefined,
    destPrefix: options.destPrefix || undefined,
  };
  const notBegun = (error: unknown): never => {
    throw failure(error, 'Nothing was written');
  };
  // This reads a missing password, which on standard input precedes the file.
  await context.connection();
  const spool = new Spool();
  try {
    const input = name === '-' ? process.stdin : createReadStream(toUtf8(name));
    const plan = await makePlan(entriesIn(input, selection), leased, spool).catch(notBegun);
    const previewed = await preview(plan, target, options.acceptReordering).catch(notBegun);
    const isNeeded = !options.dryRun && previewed.created + previewed.overwritten > 0;
    report(context, isNeeded ? await apply(plan, target) : previewed, plan.skipped);
  } finally {
    await spool.close();
  }
};
