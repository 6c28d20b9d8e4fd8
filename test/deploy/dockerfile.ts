// Parses the Dockerfile into stages.

import { read } from './compose-file.js';

export interface Instruction {
  readonly name: string;
  readonly rest: string;
}

interface Stage {
  readonly base: string;
  readonly name: string | undefined;
  readonly instructions: Instruction[];
}

/** Joins continued lines and drops comments. */
export function stagesOf(text: string): Stage[] {
  const lines = text
    .replace(/^\s*#.*\n/gm, '')
    .replace(/\\\n\s*/g, ' ')
    .split('\n')
    .filter((line) => line.trim() !== '');
  const stages: Stage[] = [];
  for (const line of lines) {
    const [, name = '', rest = ''] = /^([A-Z]+)\s+(.*)$/.exec(line) ?? [];
    const [base = '', alias] = rest.split(' AS ');
    if (name === 'FROM') stages.push({ base, name: alias, instructions: [] });
    else stages.at(-1)?.instructions.push({ name, rest });
  }
  return stages;
}

/** The instructions that build a target, including those of its base stages. The default target is the last stage. */
export function instructionsOf(target?: string): Instruction[] {
  const stages = stagesOf(read('Dockerfile'));
  const stage = target === undefined ? stages.at(-1) : stages.find(({ name }) => name === target);
  if (stage === undefined) throw new Error(`the Dockerfile has no target ${target}`);
  const inherited = stages.some(({ name }) => name === stage.base) ? instructionsOf(stage.base) : [];
  return [...inherited, ...stage.instructions];
}
