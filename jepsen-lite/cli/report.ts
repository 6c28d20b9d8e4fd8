import { readFile, writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import type { RunResult } from '../report/types.js';
import { CannotRun } from './options.js';
import { checkWritable, page, told } from './output.js';

export function addReport(program: Command): void {
  program
    .command('report')
    .summary('render a stored run as HTML')
    .description('Renders a run saved by "replay --store" or "run --store" as a single HTML file.')
    .argument('<file>', 'the stored run')
    .option('--html <file>', 'output file; default: the same name with .html')
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite replay 42 --store run.json
  npx jepsen-lite report run.json --html page.html`,
    )
    .action(async (file: string, flags: { readonly html?: string }) => {
      const result = await stored(file);
      const html = flags.html ?? `${file.replace(/\.json$/, '')}.html`;
      await checkWritable({ '--html': html });
      await writeFile(html, await page(result));
      process.stdout.write(`${told(result)}\nreport: ${html}\n`);
    });
}

async function stored(file: string): Promise<RunResult> {
  const text = await readFile(file, 'utf8').catch((error: Error) => {
    throw new CannotRun(`${file}: ${error.message}`);
  });
  const result = parsed(text);
  if (!Array.isArray(result?.workloads) || !Array.isArray(result.faults)) {
    throw new CannotRun(`${file} is not a stored run: create one with "npx jepsen-lite replay SEED --store FILE"`);
  }
  return result as RunResult;
}

function parsed(text: string): Partial<RunResult> | null {
  try {
    return JSON.parse(text) as Partial<RunResult> | null;
  } catch {
    return null;
  }
}
