import { readFile, writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { HistoryEvent } from '../history/types.js';
import { Progress } from '../report/progress.js';
import type { RunResult } from '../report/types.js';
import { makePlan, type Plan, parsePlan } from '../sim/plan.js';
import { runPlan } from '../sim/run.js';
import { SHRINK_RUNS_MAX, shrink } from '../sim/shrink.js';
import {
  CannotRun,
  faultsHelp,
  featuresHelp,
  type PlanFlags,
  planOptions,
  typedPlan,
  whole,
  workloadsHelp,
} from './options.js';
import { checkOutputs, checkWritable, HISTORY_HELP, type OutputFlags, told, writeOutputs } from './output.js';
import { addPlanOptions, replayCommand } from './sim.js';

interface ReplayFlags extends PlanFlags, OutputFlags {
  readonly plan?: string;
  readonly shrink: boolean;
  readonly steps: boolean;
  readonly savePlan?: string;
}

export function addReplay(program: Command): void {
  const command = program
    .command('replay')
    .summary('replay one seed step by step and minimize its faults')
    .description(
      'Replays one seed and prints each step. If the run fails, its fault schedule is shrunk to the faults needed for the failure. A seed from "sim" needs the same options here; sim prints the full command.',
    )
    .argument('[seed]', 'the seed', seedOf);
  addPlanOptions(command)
    .option('--plan <file>', 'run a stored plan instead of a seed')
    .option('--no-shrink', 'do not shrink the fault schedule')
    .option('--no-steps', 'do not print the steps')
    .option('--html <file>', 'write an HTML report')
    .option('--history <file>', `write the history: ${HISTORY_HELP}`)
    .option('--store <file>', 'store the whole run, for the report command')
    .option('--save-plan <file>', 'store the (shrunk) plan, for --plan')
    .addHelpText('after', () => `${featuresHelp()}\n${workloadsHelp()}\n${faultsHelp()}`)
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite replay 42 --html page.html
  npx jepsen-lite replay --plan plan.json --html page.html`,
    )
    .action(async (seed: number | undefined, flags: ReplayFlags) => {
      await checkOutputs(flags);
      await checkWritable({ '--save-plan': flags.savePlan });
      const plan = await planOf(seed, flags);
      const result = await replay(plan, flags);
      if (!result.valid) process.exitCode = 1;
    });
}

function seedOf(text: string): number {
  return whole(0)(text);
}

async function planOf(seed: number | undefined, flags: ReplayFlags): Promise<Plan> {
  const { plan: file } = flags;
  const options = planOptions(flags);
  if (file === undefined) {
    if (seed === undefined) throw new CannotRun('a seed is required: give its number, or --plan with a stored plan');
    return makePlan(seed, options);
  }
  if (seed !== undefined || typedPlan(flags).length > 0) {
    throw new CannotRun(
      '--plan: a stored plan defines the whole run; it cannot be combined with a seed or other plan options',
    );
  }
  try {
    const stored = JSON.parse(await readFile(file, 'utf8')) as { readonly plan?: unknown } | null;
    return parsePlan(stored?.plan ?? stored);
  } catch (error) {
    // The JSON parser's own message would quote the file's contents.
    const why = error instanceof SyntaxError ? 'not valid JSON' : (error as Error).message;
    throw new CannotRun(`--plan ${file}: ${why}`);
  }
}

async function replay(plan: Plan, flags: ReplayFlags): Promise<RunResult> {
  const out = (text: string): void => {
    process.stdout.write(`${text}\n`);
  };
  let result = await runPlan(plan);
  let shown = plan;
  if (!result.valid && flags.shrink) {
    const smaller = await shrinkWithProgress(plan);
    if (smaller !== undefined) {
      out(`shrunk in ${smaller.runs} runs: ${plan.faults.length} faults to ${smaller.plan.faults.length}\n`);
      shown = smaller.plan;
      result = await runPlan(shown);
    }
  }
  const again =
    flags.plan === undefined ? replayCommand(plan.seed, flags) : `npx jepsen-lite replay --plan ${flags.plan}`;
  const named: RunResult = { ...result, again };
  if (flags.steps) out(steps(named));
  out(told(named));
  await writeOutputs(named, flags);
  if (flags.savePlan !== undefined) {
    await writeFile(flags.savePlan, `${JSON.stringify(shown, null, 2)}\n`);
    out(`plan: ${flags.savePlan}`);
  }
  return named;
}

async function shrinkWithProgress(plan: Plan): ReturnType<typeof shrink> {
  const progress = new Progress({ total: SHRINK_RUNS_MAX, what: 'runs at most', pace: 'none' });
  try {
    return await shrink(plan, SHRINK_RUNS_MAX, (runs, faults) =>
      progress.update({ done: runs, note: `shrinking: ${faults} of ${plan.faults.length} faults left` }),
    );
  } finally {
    progress.stop();
  }
}

// A step-by-step log of a run: faults, role changes, and the operations involved in anomalies.

interface LogLine {
  readonly atMs: number;
  readonly text: string;
}

export function steps(result: RunResult): string {
  const lines = [...faults(result), ...roles(result), ...operations(result)].sort((a, b) => a.atMs - b.atMs);
  return lines.map(({ atMs, text }) => `${(atMs / 1_000).toFixed(3).padStart(9)} s  ${text}`).join('\n');
}

function faults({ faults }: RunResult): LogLine[] {
  return faults.flatMap(({ kind, what, startMs, endMs }) => [
    { atMs: startMs, text: `fault ${kind}: ${what}` },
    ...(endMs > startMs ? [{ atMs: endMs, text: `end of ${kind}: ${what}` }] : []),
  ]);
}

function roles({ nodeChanges }: RunResult): LogLine[] {
  return nodeChanges.map(({ atMs, node, role, term }) => ({
    atMs,
    text: role === 'down' ? `${node} is down` : `${node} is ${role} of term ${term}`,
  }));
}

/** Only the operations that an anomaly refers to; the trace has the full history. */
function operations({ workloads }: RunResult): LogLine[] {
  return workloads.flatMap(({ name, history, verdicts }) => {
    const named = new Set(verdicts.flatMap((v) => v.anomalies.flatMap((a) => a.operations)));
    const ends = new Map<HistoryEvent['process'], number>();
    return history.flatMap((event) => {
      if (event.type === 'invoke' && named.has(event.index)) ends.set(event.process, event.index);
      else if (!ends.has(event.process)) return [];
      if (event.type !== 'invoke') ends.delete(event.process);
      return [{ atMs: event.timeNs / 1e6, text: `${name}: ${describeEvent(event)}` }];
    });
  });
}

const OUTCOMES = { invoke: 'invokes', ok: 'succeeds', fail: 'fails', info: 'has an unknown outcome' } as const;

function describeEvent({ process, type, f, value, error }: HistoryEvent): string {
  const why = error === undefined ? '' : ` (${error})`;
  return `process ${process} ${OUTCOMES[type]}: ${f} ${JSON.stringify(value)}${why}`;
}
