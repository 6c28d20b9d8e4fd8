// Generates the documentation page that says how each planted bug is found.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFolder } from '../real/project.js';
import { MUTANTS } from './list/index.js';
import { KEPT, type MutantResult } from './run.js';

export const TABLE_FILE = 'jepsen-lite/mutants.md';

const ABOUT = `# Planted bugs

A simulation that finds no bugs is evidence only if it can find them. So bugs that are known from consensus stores are
planted one at a time, and the simulation has to find each of them.

The source has no switches for these bugs. A planted bug (a *mutant*) is a patch of a few lines, which is type-checked and built
into a copy of the simulation (\`jepsen-lite/mutants\`). The search uses workloads and faults that suit the bug. It tries the seed in this
table first, and then seeds 1, 2, 3, … A failing seed counts only if it passes on the unmodified source. Some real bugs of Hexkeep take
thousands of seeds to find. These are marked *kept*, and are reproduced by the schedule that first exposed them (\`jepsen-lite/seeds\`).

\`npx jepsen-lite mutants\` runs all of them, and exits with 0 only if every bug is found. A patch that does not apply, type-check or
load is reported as broken, with exit code 2. \`--write\` updates this table, which keeps the next run short.
`;

const COLUMNS = ['bug', 'layer', 'description', 'seed', 'found by'] as const;

/** How a bug was found: the last two cells of its row. */
type Finding = readonly [seeds: string, by: string];

const NOT_FOUND = 'not in';

/** Renders the page in list order. Bugs without a result are omitted. */
export function mutantsPage(findings: ReadonlyMap<string, Finding>): string {
  const known = MUTANTS.filter(({ name }) => findings.has(name));
  const found = [...findings.values()].filter(([seeds]) => !seeds.startsWith(NOT_FOUND)).length;
  const rows = [
    `| ${COLUMNS.join(' | ')} |`,
    `| ${COLUMNS.map((name) => (name === 'seed' ? '---:' : '---')).join(' | ')} |`,
    ...known.map(({ name, layer, what }) => {
      const cells = [`\`${name}\``, layer, what, ...(findings.get(name) as Finding)];
      return `| ${cells.map(escaped).join(' | ')} |`;
    }),
  ];
  return `${ABOUT}\n${found} of ${known.length} are found.\n\n${rows.join('\n')}\n`;
}

/** Parses the results from a page, ignoring bugs that are no longer in the list. */
export function readMutantsPage(page: string): Map<string, Finding> {
  const rows = page.matchAll(/^\| `([^`]+)` \|.* \| ([^|]*) \| ([^|]*) \|$/gm);
  const findings = [...rows].map(([, name = '', seeds = '', by = '']): [string, Finding] => [name, [seeds, by]]);
  return new Map(findings.filter(([name]) => MUTANTS.some((mutant) => mutant.name === name)));
}

const findingOf = ({ status, seed, checker }: MutantResult): Finding => [
  status !== 'found' ? `${NOT_FOUND} ${seed}` : seed === KEPT ? 'kept' : String(seed),
  describeChecker(checker),
];

const CHECKER_DESCRIPTIONS: Readonly<Record<string, string>> = {
  cluster: 'cluster checks: a failed assertion, diverged replicas, or no progress',
  core: 'the safety properties of Raft',
  quiet: 'the quiescence rules',
  leases: 'a leader lease that overlaps a newer leader',
  calls: 'a peer request that gets the response to another request',
};

const describeChecker = (checker: string): string => CHECKER_DESCRIPTIONS[checker] ?? checker;
const escaped = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ');

const pageFile = (): string => join(projectFolder(), TABLE_FILE);
const savedFindings = (): Map<string, Finding> =>
  readMutantsPage(existsSync(pageFile()) ? readFileSync(pageFile(), 'utf8') : '');

/** The seed that found each bug, according to the documentation page. */
export function lastSeeds(): Map<string, number> {
  const seeds = [...savedFindings()].map(([name, [seed]]) => [name, Number(seed)] as const);
  return new Map(seeds.filter(([, seed]) => Number.isInteger(seed)));
}

/**
 * Merges a result into the documentation page. Other bugs keep their rows, so that a subset can be rerun. The update
 * is synchronous because several searches may finish at the same time.
 */
export function writeMutantsPage(result: MutantResult): void {
  writeFileSync(pageFile(), mutantsPage(savedFindings().set(result.mutant.name, findingOf(result))));
}
