// Generates command lines in every syntax that etcdctl parses, some of them with a mistake.

export interface GeneratedLine {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The line has a help flag or starts with `help`, so printing help is a success. */
  readonly asksForHelp: boolean;
  /** The line has an extra word, repeats a flag of its command, or has a password without a user. */
  readonly mayDropInput: boolean;
}

/** A flag's name, its values, and its letter if it has one. A flag without values is a boolean. */
type FlagChoices = readonly [name: string, values?: readonly string[], letter?: string];
type Command = readonly [path: string, positionals: readonly string[], ...flags: FlagChoices[]];

const BOOLEANS = ['true', 'false', '1', '0', 't', 'F', 'TRUE', 'False'];
const DURATIONS = ['9s', '1m30s', '.5m', '9000ms', '+1h', '1.5h0m', '9000000us', '9000000µs'];
const INTEGERS = ['0', '1', '2', '+2', '0x2', '02', '0b1', '1_0', '-1', '9223372036854775807'];

const GLOBAL: readonly FlagChoices[] = [
  ['write-out', ['simple', 'json', 'fields', 'table'], 'w'],
  ['hex'],
  ['command-timeout', DURATIONS],
  ['dial-timeout', [...DURATIONS, '0']],
  ['keepalive-time', [...DURATIONS, '0', '-1s']],
  ['keepalive-timeout', [...DURATIONS, '0']],
  ['insecure-discovery'],
  ['password', ['unused', '--hex']],
];
const RANGE: readonly FlagChoices[] = [['prefix'], ['from-key']];
const CLUSTER: FlagChoices = ['cluster'];

const COMMANDS: readonly Command[] = [
  ['get', ['g'], ...RANGE, ['limit', INTEGERS], ['keys-only'], ['print-value-only'], ['consistency', ['s', 'l']]],
  ['get', ['g', 'h'], ['order', ['DESCEND', 'ascend', '']], ['sort-by', ['VALUE', 'key']], ['rev', INTEGERS]],
  ['get', ['get']],
  ['put', ['g1', 'put'], ['prev-kv'], ['lease', ['0', '00', '5']], ['ignore-lease']],
  ['put', ['g2', '-'], ['prev-kv']],
  ['put', ['g3', ''], ['prev-kv']],
  ['put', ['g4', '-1']],
  ['del', ['g2'], ['prefix'], ['prev-kv']],
  ['compaction', ['99999'], ['physical']],
  ['endpoint health', [], CLUSTER],
  ['endpoint status', [], CLUSTER],
  ['endpoint hashkv', [], CLUSTER, ['rev', ['0', '0x0', '99999']]],
  ['member list', []],
  ['lease timetolive', ['5'], ['keys']],
  ['lease revoke', ['5']],
  ['role list', []],
  ['user get', ['nobody'], ['detail']],
];

const BAD_VALUES = ['', 'maybe', '5 s', '1e3', '99999999999999999999'];
const BAD_FLAGS = ['--bogus', '--bogus=1', '-x', '-hex', '--he', '---hex', '--=', '--HEX'];

class Generator {
  readonly #random: () => number;
  readonly #env: Record<string, string> = {};

  constructor(random: () => number) {
    this.#random = random;
  }

  readonly #chance = (share: number): boolean => this.#random() < share;
  readonly #below = (end: number): number => Math.floor(this.#random() * end);
  readonly #pick = <T>(items: readonly T[]): T => items[this.#below(items.length)] as T;

  /** A flag that needs a value always has one, so it can never take `--endpoints` as its value. */
  #words([name, values, letter]: FlagChoices): string[] {
    const value = this.#pick(this.#chance(0.04) ? BAD_VALUES : (values ?? BOOLEANS));
    if (values === undefined) return this.#chance(0.6) ? [`--${name}`] : [`--${name}=${value}`];
    const forms = [[`--${name}=${value}`], [`--${name}`, value]];
    if (letter !== undefined && value !== '')
      forms.push([`-${letter}`, value], [`-${letter}${value}`], [`-${letter}=${value}`]);
    return this.#pick(forms);
  }

  #name(word: string): string[] {
    if (this.#chance(0.2)) return [word.slice(0, 1 + this.#below(word.length))];
    return this.#chance(0.05) ? this.#pick([[`${word}s`], [word.toUpperCase()], ['', word], ['-', word], []]) : [word];
  }

  /** Invariant: `endpoint` is in the environment or in a flag before `--`, so the default endpoint is never used. */
  line(endpoint: string): GeneratedLine {
    const [path, positionals, ...own] = this.#pick(COMMANDS);
    const flags: string[][] = [];
    let hasIdleFlag = false;
    for (const flag of [...GLOBAL, ...own]) {
      const isInherited = GLOBAL.includes(flag) || flag === CLUSTER;
      if (!this.#chance(GLOBAL.includes(flag) ? 0.15 : 0.4)) continue;
      if (isInherited && this.#chance(0.25))
        this.#env[`ETCDCTL_${flag[0].toUpperCase().replaceAll('-', '_')}`] = this.#pick(flag[1] ?? BOOLEANS);
      else {
        const count = this.#chance(0.15) ? 2 : 1;
        for (let n = 0; n < count; n++) flags.push(this.#words(flag));
        hasIdleFlag ||= flag[0] === 'password' || (count > 1 && !GLOBAL.includes(flag));
      }
    }
    if (this.#chance(0.3)) this.#env['ETCDCTL_ENDPOINTS'] = endpoint;
    else
      flags.push(
        this.#pick([['--endpoints', endpoint], [`--endpoints=http://${endpoint}`], [`--endpoints="${endpoint}"`]]),
      );
    if (this.#chance(0.05)) flags.push([this.#pick(BAD_FLAGS)]);
    const help = this.#chance(0.06) ? this.#pick([['--help'], ['-h'], ['-hwjson'], ['-hh'], ['help']]) : [];
    const names = path.split(' ').flatMap((word) => this.#name(word));
    const extra = this.#chance(0.05) ? ['extra'] : [];
    const plain = [...(help[0] === 'help' ? help : []), ...names, ...positionals, ...extra];
    if (help[0]?.startsWith('-') === true) flags.push(help);
    const afterDash = this.#chance(0.15) ? ['--', ...plain.splice(this.#below(plain.length + 1))] : [];
    const groups = plain.map((word) => [word]);
    for (const flag of flags) groups.splice(this.#below(groups.length + 1), 0, flag);
    const args = [...groups.flat(), ...afterDash];
    // `h` abbreviates `help` where a name is left out.
    const asksForHelp = help.length > 0 || args.some((word) => word !== '' && 'help'.startsWith(word));
    const hasExtraWord =
      extra.length > 0 || names.length !== path.split(' ').length || names.includes('-') || names.includes('');
    // After a flag of the command, `help` is not taken for a command's name, and becomes an argument.
    return { args, env: this.#env, asksForHelp, mayDropInput: hasIdleFlag || hasExtraWord || help[0] === 'help' };
  }
}

/** The same `random` gives the same line, except for the endpoint. */
export const generateLine = (random: () => number, endpoint: string): GeneratedLine =>
  new Generator(random).line(endpoint);
