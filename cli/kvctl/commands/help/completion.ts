// Generates shell completion scripts from the table of commands.

import { type CommandSpec, findGroup, type GroupSpec, type Run } from '../../syntax/command-spec.js';
import { type Flag, GLOBAL_FLAGS } from '../../syntax/flag.js';
import { fromUtf8, write } from '../../text.js';

interface Level {
  /** The path of a group or command; '' for the top level. */
  readonly path: string;
  readonly words: readonly string[];
  readonly flags: readonly Flag[];
  readonly isLocal?: boolean | undefined;
}

function levelsOf(specs: readonly CommandSpec[], groupSpecs: readonly GroupSpec[]): Level[] {
  const firsts = new Set([...specs.map((spec) => spec.path.split(' ')[0] ?? ''), 'help']);
  const root: Level = { path: '', words: [...firsts].sort(), flags: [] };
  const groups = groupSpecs.map((group): Level => {
    const inside = specs.filter((spec) => spec.path.startsWith(`${group.path} `));
    return {
      path: group.path,
      words: inside.map((spec) => spec.path.split(' ')[1] ?? ''),
      flags: group.flags,
      isLocal: group.isLocal,
    };
  });
  const commands = specs.map((spec): Level => {
    const group = findGroup(groupSpecs, spec);
    return { path: spec.path, words: [], flags: [...spec.flags, ...(group?.flags ?? [])], isLocal: group?.isLocal };
  });
  return [root, ...groups, ...commands];
}

const flagWords = ({ flags, isLocal }: Level): string =>
  [...flags, ...(isLocal === true ? [] : GLOBAL_FLAGS)]
    .map((flag) => `--${flag.title}`)
    .concat('--help')
    .join(' ');

const pathsOf = (levels: readonly Level[]): string => levels.map((level) => `"${level.path}"`).join(' ');

const casesOf = (levels: readonly Level[]): string =>
  levels
    .map((level) => `    "${level.path}") names="${level.words.join(' ')}"; flags="${flagWords(level)}";;`)
    .join('\n');

/**
 * The bash script. It matches the non-flag words before the cursor against the known paths, and completes for the
 * longest match.
 */
function bash(levels: readonly Level[]): string {
  return `# bash completion for kvctl
_kvctl() {
  local current="\${COMP_WORDS[COMP_CWORD]}" path="" word names="" flags="" i
  local known=(${pathsOf(levels)})
  for ((i = 1; i < COMP_CWORD; i++)); do
    word="\${COMP_WORDS[i]}"
    [[ $word == -* ]] && continue
    local next="\${path:+$path }$word" each
    for each in "\${known[@]}"; do
      [[ $each == "$next" ]] && path="$next"
    done
  done
  case "$path" in
${casesOf(levels)}
  esac
  if [[ $current == -* ]]; then names="$flags"; fi
  COMPREPLY=($(compgen -W "$names" -- "$current"))
}
complete -o default -F _kvctl kvctl
`;
}

/** The zsh script, which works both when it is sourced and as the file `_kvctl` in a folder of `fpath`. */
const zsh = (levels: readonly Level[]): string => `#compdef kvctl
_kvctl() {
  local level="" word next names="" flags=""
  local -a known=(${pathsOf(levels)})
  for word in \${words[2,CURRENT-1]}; do
    next="\${level:+$level }$word"
    (( \${known[(Ie)$next]} )) && level="$next"
  done
  case "$level" in
${casesOf(levels)}
  esac
  if [[ $PREFIX == -* ]]; then names="$flags"; fi
  compadd -- \${=names} || _files
}
if [[ \${funcstack[1]} == _kvctl ]]; then
  _kvctl
else
  (( $+functions[compdef] )) || { autoload -U compinit && compinit; }
  compdef _kvctl kvctl
fi
`;

const fishQuote = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;

function fish(levels: readonly Level[]): string {
  const lines = ['# fish completion for kvctl', 'complete -c kvctl -f'];
  for (const { path, words, flags } of levels) {
    const seen = path.split(' ').filter((word) => word !== '');
    const inside = seen.map((word) => `__fish_seen_subcommand_from ${word}`);
    if (words.length > 0) {
      const fresh = path === '' ? '__fish_use_subcommand' : `not __fish_seen_subcommand_from ${words.join(' ')}`;
      const condition = [...inside, fresh].join('; and ');
      lines.push(`complete -c kvctl -n ${fishQuote(condition)} -a ${fishQuote(words.join(' '))}`);
    }
    for (const flag of flags) lines.push(fishFlag(flag, inside.join('; and ')));
  }
  for (const flag of GLOBAL_FLAGS) lines.push(fishFlag(flag, ''));
  return `${lines.join('\n')}\n`;
}

function fishFlag(flag: Flag, condition: string): string {
  const when = condition === '' ? '' : ` -n ${fishQuote(condition)}`;
  const letter = flag.letter === undefined ? '' : ` -s ${flag.letter}`;
  const value = flag.kind === 'bool' ? '' : ' -r';
  return `complete -c kvctl${when} -l ${flag.title}${letter}${value} -d ${fishQuote(flag.description)}`;
}

const SCRIPTS = { bash, zsh, fish } as const;

export const completion =
  (shell: keyof typeof SCRIPTS, specs: readonly CommandSpec[], groups: readonly GroupSpec[]): Run =>
  async () => {
    write(fromUtf8(SCRIPTS[shell](levelsOf(specs, groups))));
  };
