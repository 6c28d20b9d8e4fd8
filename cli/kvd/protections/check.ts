// Compares what the operator has written with the settings that the member would use, and refuses a start that loses a
// protection. No message quotes the value of an unknown setting, because it may be a password.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { ConfigError } from '../../../src/errors.js';
import { invisibleEndOf } from '../../../src/terminal-text.js';
import { envName, type Flag, flagByName } from '../flags.js';
import { expandPath, isPathFlag } from '../home-paths.js';
import { type Mention, normalized, noWarnings, type Settings, type Warn } from '../settings.js';
import { LostProtectionError } from './lost-protection-error.js';
import { nearMissOf } from './near-miss.js';
import { isEmpty, isOn } from './needs.js';
import { belongsToOtherProgram } from './other-programs.js';
import type { Start } from './start.js';
import { PROTECTIONS, type Protection } from './table.js';
import { problemOfWords } from './words.js';

const isPath = (name: string): boolean => isPathFlag(name) || name === 'backup-target';

function isSame(flag: Flag, written: string, used: string, home: string | undefined): boolean {
  if (!isPath(flag.name) || used === '') return normalized(flag, written) === used;
  const absolute = (path: string): string => resolve(expandPath(flag.name, path, home, noWarnings));
  return absolute(written) === absolute(used);
}

const unmetNeed = ({ needs = [] }: Protection, settings: Settings): string | undefined =>
  needs.map((need) => need(settings)).find((problem) => problem !== undefined);

/** Whether the member has all the protection that the value asks for. */
function isHonoured(flag: Flag, protection: Protection, value: string, { settings, home }: Start): boolean {
  const { impliedBy, relaxes } = protection;
  if (isSame(flag, value, settings.get(flag.name) ?? flag.default, home)) return true;
  if (impliedBy !== undefined && isOn(settings, impliedBy) && unmetNeed(protection, settings) === undefined)
    return true;
  // Scripts export defaults such as ETCD_CLIENT_CERT_AUTH=false, whatever the configuration file says.
  const isDefault = normalized(flag, value) === flag.default;
  return relaxes ? !isDefault : isDefault;
}

const isProvided = ({ name }: Flag, { alternative }: Protection, settings: Settings): boolean =>
  isOn(settings, name) || (alternative !== undefined && isOn(settings, alternative));

function problemOfEmpty(flag: Flag, protection: Protection, mention: Mention, start: Start): string | undefined {
  const { refusesEmpty, kind } = protection;
  const { settings } = start;
  if (refusesEmpty === undefined || (refusesEmpty === 'as a flag' && mention.source !== 'flag')) return undefined;
  if (isProvided(flag, protection, settings) || unmetNeed(protection, settings) !== undefined) return undefined;
  return `${mention.where} is empty, so the member would start without this ${kind} setting: give it a value, or remove it`;
}

function problemOfUnknown({ source, where }: Mention, flag: Flag, { kind }: Protection, { file }: Start): string {
  const spellings = { flag: `--${flag.name}`, variable: envName(flag.name), file: `"${flag.name}"` };
  const spelling = spellings[file === undefined ? source : 'file'];
  const place = file === undefined ? '' : ` at the top level of ${file}`;
  const value = flag.name.endsWith('-file') ? ' with the path of a file' : '';
  return `${where} is unknown, so the member would start without this ${kind} setting: write ${spelling}${value}${place}, or remove it`;
}

function problemOfReplaced(mention: Mention, flag: Flag, { kind }: Protection, start: Start): string | undefined {
  const { source, where } = mention;
  const ignored = (cause: string, remedy: string): string =>
    `${where} would be ignored, because ${cause}. The member does not start without this ${kind} setting: ${remedy}`;
  if (source === 'file')
    return ignored('it is repeated with another value or follows a line "---"', 'write it once, in the first document');
  if (start.file !== undefined)
    return ignored(
      `${start.file} replaces all flags and variables`,
      `give "${flag.name}" the same value there, or remove ${where}`,
    );
  // A flag overrides its variable and an earlier flag. Only an empty one is taken for an accident.
  if (!isEmpty(start.settings.get(flag.name) ?? '')) return undefined;
  return ignored(`an empty --${flag.name} overrides it`, 'remove one of them');
}

/** Configuration files are neither merged nor included. A variable may be a default, which the flag overrides. */
function problemOfSecondFile({ source, where, value }: Mention, file: string, { home }: Start): string | undefined {
  if (source === 'variable' || isEmpty(value)) return undefined;
  if (resolve(expandPath('config-file', value, home, noWarnings)) === resolve(file)) return undefined;
  return `${where}: ${value} would be ignored, because a member reads only one configuration file: move its settings to ${file}`;
}

/** An operator who corrects the setting must not restart the member in an empty directory. */
function withAdvice(problem: string | undefined, { name }: Flag, { settings, hasData }: Start): string | undefined {
  if (problem === undefined || name !== 'data-dir') return problem;
  // With an empty flag, releases before 0.1.0 have stored the data in the working directory. [compat:data]
  const given = settings.get('data-dir');
  const used = given === '' && hasData('') ? '' : given || `${settings.get('name') ?? 'default'}.etcd`;
  if (!hasData(used)) return problem;
  return `${problem}. The member's data is in ${resolve(used)}: use that path, or move the data first`;
}

/** Returns why the member must not start with what the operator has written here. */
function problemOf(mention: Mention, start: Start): string | undefined {
  if (belongsToOtherProgram(mention, start)) return undefined;
  const miss = mention.flag === undefined ? nearMissOf(mention.guesses ?? []) : undefined;
  if (mention.flag === undefined && miss === undefined) return problemOfWords(mention, start.settings);
  const flag = mention.flag ?? flagByName.get(miss?.flag ?? '');
  const protection = PROTECTIONS.get(flag?.name ?? '');
  if (flag === undefined || protection === undefined) return undefined;
  // Another program may use a synonym for its own purposes, as Bitnami's probes do with the root password.
  if (miss?.isSynonym && (isProvided(flag, protection, start.settings) || isEmpty(mention.value))) return undefined;
  if (flag.name === 'config-file' && start.file !== undefined) return problemOfSecondFile(mention, start.file, start);
  if (isEmpty(mention.value)) return withAdvice(problemOfEmpty(flag, protection, mention, start), flag, start);
  if (isHonoured(flag, protection, mention.value, start)) return undefined;
  const explain = miss === undefined ? problemOfReplaced : problemOfUnknown;
  return withAdvice(explain(mention, flag, protection, start), flag, start);
}

function problemOfSwallowing({ where, flag, swallowed }: Mention): string | undefined {
  if (swallowed === undefined || !(PROTECTIONS.has(swallowed.name) || PROTECTIONS.has(flag?.name ?? '')))
    return undefined;
  return `${where} needs a value, but is followed by --${swallowed.name}: give it a value, or remove it`;
}

/** A file with Windows line endings, or a copy from a web page, leaves such a character. It would name a new directory. */
function checkPaths(settings: Settings, warn: Warn): void {
  for (const [name, path] of settings) {
    const character = isPath(name) ? invisibleEndOf(path) : undefined;
    if (character === undefined) continue;
    const problem = `--${name}: the path "${path}" ends in ${character}`;
    if (!existsSync(path)) throw new ConfigError(`${problem}: remove that character`);
    // An earlier start may have stored data there.
    warn(`${problem}, and is used because it exists: rename it, and remove that character`);
  }
}

function checkEffects(settings: Settings): void {
  for (const [name, protection] of PROTECTIONS) {
    const problem = isOn(settings, name) ? unmetNeed(protection, settings) : undefined;
    if (problem !== undefined) throw new ConfigError(`--${name} has no effect ${problem}, or remove --${name}`);
  }
}

/** Throws a ConfigError that names the setting and the remedy. Call it before anything is created or served. */
export function checkProtections(start: Start, warn: Warn): void {
  checkPaths(start.settings, warn);
  for (const mention of start.mentions) {
    const problem = problemOfSwallowing(mention) ?? problemOf(mention, start);
    if (problem !== undefined) throw new LostProtectionError(problem);
  }
  checkEffects(start.settings);
}
