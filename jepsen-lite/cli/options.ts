import { InvalidArgumentError } from 'commander';
import { FAULT_KINDS } from '../nemesis/generate.js';
import { FAULTS, type FaultKind } from '../nemesis/types.js';
import { REAL_FAULTS } from '../real/faults.js';
import { checkFeatures } from '../sim/features.js';
import { FEATURES, type Feature, type PlanOptions, type Profile } from '../sim/plan.js';
import { ALL_WORKLOADS, workloadNamed } from '../workloads/index.js';

/** The command cannot run because of invalid arguments or a missing prerequisite. Exit code 2. */
export class CannotRun extends Error {}

export function whole(least: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isSafeInteger(value) && value >= least) return value;
    throw new InvalidArgumentError(`A whole number of at least ${least} is needed.`);
  };
}

export function workloadList(text: string): string[] {
  try {
    return text.split(',').map((name) => workloadNamed(name.trim()).name);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
}

export function faultList(text: string): FaultKind[] {
  return text.split(',').map((name) => {
    const kind = FAULT_KINDS.find((k) => k === name.trim());
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(`there is no fault "${name}": choose from ${FAULT_KINDS.join(', ')}.`);
  });
}

export function featureList(text: string): Feature[] | 'none' | 'random' {
  if (text === 'none' || text === 'random') return text;
  const all = Object.keys(FEATURES) as Feature[];
  return text.split(',').map((name) => {
    const feature = all.find((one) => one === name.trim());
    if (feature !== undefined) return feature;
    throw new InvalidArgumentError(
      `there is no feature "${name}": write none or random, or choose from ${all.join(', ')}.`,
    );
  });
}

export interface PlanFlags {
  readonly features?: Feature[] | 'none' | 'random';
  readonly profile?: Profile;
  readonly workloads?: string[];
  readonly faults?: FaultKind[];
  readonly nodes?: number;
  readonly partitions?: number;
  readonly grows?: boolean;
  readonly safety?: number;
  readonly shortLog?: boolean;
  readonly allFaults?: boolean;
  readonly allLimits?: boolean;
  readonly encrypted?: boolean;
}

const NAMES: { readonly [flag in keyof PlanFlags]-?: string } = {
  features: '--features',
  profile: '--profile',
  workloads: '--workloads',
  faults: '--faults',
  allFaults: '--all-faults',
  nodes: '--nodes',
  safety: '--safety',
  partitions: '--partitions',
  grows: '--grows',
  shortLog: '--short-log',
  allLimits: '--all-limits',
  encrypted: '--encrypted',
};

/** The given options that determine a run, in command-line form. */
export function typedPlan(flags: PlanFlags): (readonly [name: string, value?: string])[] {
  return Object.entries(NAMES).flatMap(([flag, name]) => {
    const value = flags[flag as keyof PlanFlags];
    if (value === undefined || value === false) return [];
    return [value === true ? [name] : [name, String(value)]];
  });
}

export function planOptions(flags: PlanFlags): PlanOptions {
  const { features = 'random' } = flags;
  const options: PlanOptions = {
    features: features === 'none' ? [] : features,
    ...(flags.profile !== undefined && { profile: flags.profile }),
    ...(flags.partitions !== undefined && { partitions: flags.partitions }),
    ...(flags.grows === true && { grows: true }),
    ...(flags.workloads !== undefined && { workloads: flags.workloads }),
    ...(flags.faults !== undefined && { faults: flags.faults }),
    ...(flags.nodes !== undefined && { nodes: flags.nodes }),
    ...(flags.safety !== undefined && { safetyMs: flags.safety * 1_000 }),
    ...(flags.shortLog === true && { shortLog: true }),
    ...(flags.allFaults === true && { allFaults: true }),
    ...(flags.allLimits === true && { allLimits: true }),
    ...(flags.encrypted === true && { encrypted: true }),
  };
  try {
    checkFeatures(options);
  } catch (error) {
    throw new CannotRun(`--features: ${(error as Error).message}`);
  }
  return options;
}

// Lists of workloads and faults for the help texts.

const NAME_COLUMNS = 20;

function list(title: string, entries: readonly (readonly [name: string, what: string])[]): string {
  const lines = entries.map(([name, what]) => `  ${name.padEnd(NAME_COLUMNS)}${what}`);
  return `\n${title}:\n${lines.join('\n')}`;
}

const whatOf = (faults: Readonly<Record<string, { readonly what: string }>>): [string, string][] =>
  Object.entries(faults).map(([name, { what }]) => [name, what]);

export const workloadsHelp = (): string =>
  list(
    'Workloads',
    ALL_WORKLOADS.map(({ name, what }) => [name, what]),
  );
export const featuresHelp = (): string => list('Features', Object.entries(FEATURES));
export const faultsHelp = (): string => list('Faults', Object.entries(FAULTS));
export const realFaultsHelp = (): string => list('Faults', whatOf(REAL_FAULTS));
