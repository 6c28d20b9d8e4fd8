// Writes docs/reference from the flags and commands of the built programs. Run by `npm run generate`
// after a build; `--check` only compares.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const built = (path) => import(join(root, 'dist', 'cli', path));
const { ALIASES, envName, FLAGS, GROUPS: FLAG_GROUPS } = await built('kvd/flags.js');
const { COMMANDS, GROUPS, REFUSED } = await built('kvctl/commands.js');
const { GLOBAL_FLAGS } = await built('kvctl/syntax/flag.js');

/** Descriptions of the exit codes in cli/kvctl/exit.ts. */
const EXIT_CODES = {
  0: 'success',
  1: 'failure',
  2: 'authentication failed, or `lease timetolive`, `list` or `keep-alive --once` failed',
  3: 'invalid input (`txn`, `watch`)',
  4: 'unsupported value',
  5: '`watch` or `snapshot save` was interrupted',
  128: 'invalid arguments',
};

/** Outside a code span, Markdown would take a placeholder such as <key> for HTML, and hide it. */
const cell = (text) => text.replace(/(`[^`]*`)|</g, (_, span) => span ?? '\\<').replaceAll('|', '\\|');
const code = (text) => (text === '' ? '' : `\`${text}\``);
const line = (cells) => `| ${cells.join(' | ')} |`;
const table = (head, rows) => [line(head), line(head.map(() => '---')), ...rows.map(line)].join('\n');
const notice = (from) => `<!-- Written by scripts/generate-reference.mjs from ${from}. -->`;

function flagsOfGroup(group) {
  const flags = FLAGS.filter((flag) => flag.group === group);
  const refused = flags.every((flag) => flag.effect === 'refused');
  const head = refused ? ['flag', 'reason and alternative'] : ['flag', 'type', 'default', 'meaning'];
  const rows = flags.map((flag) =>
    refused
      ? [code(`--${flag.name}`), cell(flag.reason ?? flag.help)]
      : [code(`--${flag.name}`), flag.kind, code(flag.default), cell(flag.help)],
  );
  return `## ${group}\n\n${table(head, rows)}\n`;
}

const isGraduated = ([alias, name]) => alias === `experimental-${name}`;
const graduated = Object.entries(ALIASES)
  .filter(isGraduated)
  .map(([, name]) => `\`${name}\``);
const aliases = [
  ...Object.entries(ALIASES)
    .filter((entry) => !isGraduated(entry))
    .map(([alias, name]) => `\`--${alias}\` is \`--${name}\`.`),
  `\`--experimental-NAME\` is \`--NAME\` for ${graduated.join(', ')}.`,
];

const kvd = `${notice('cli/kvd/flags.ts')}
# kvd

\`kvd [flags]\` starts a server. It takes etcd's flags, so an etcd command line works with only the program name
changed. Write \`--flag=value\`, \`--flag value\` or \`-flag value\`; a boolean flag without a value is true.

Each flag has an environment variable, \`ETCD_\` and its name in capitals: \`${envName('data-dir')}\` for
\`--data-dir\`. A flag overrides its variable. \`--config-file FILE\` reads a YAML file whose keys are the names of flags (and etcd's
sections \`client-transport-security\`, \`peer-transport-security\` and \`socket-options\`), in UTF-8 or in UTF-16 with a byte-order mark; all other flags and variables
are ignored then.
An unknown flag is a startup error. An unknown key or variable is ignored with a warning. A protection that would be
ignored, is empty, is nearly spelled right or has no effect [stops the start](security.md#settings-that-stop-a-start).
${aliases.length === 0 ? '' : `\nAliases: ${aliases.join(' ')}\n`}
A duration is a number with a unit: \`100ms\`, \`5s\`, \`1m30s\`, \`2h\`.

Exit codes: 0 after a clean stop (SIGTERM or SIGINT; a second signal exits immediately with 1), and 1 for an invalid configuration
or any other fatal error, with one line on stderr that gives the cause and the fix. Logs are JSON lines, or text with \`--log-format=console\`.

${FLAG_GROUPS.map(flagsOfGroup).join('\n')}`;

const flagRow = (flag) => [
  code(`${flag.letter === undefined ? '' : `-${flag.letter}, `}--${flag.title}`),
  code(flag.shown === '""' ? '' : flag.shown),
  cell(flag.description),
];

function command(spec) {
  const group = GROUPS.find(({ path }) => spec.path.startsWith(`${path} `));
  const flags = [...spec.flags, ...(group?.flags ?? [])];
  const rows = flags.length === 0 ? '' : `\n${table(['flag', 'default', 'meaning'], flags.map(flagRow))}\n`;
  const more = spec.description === undefined ? '' : `\n\`\`\`text\n${spec.description}\n\`\`\`\n`;
  const examples = spec.examples === undefined ? '' : `\n\`\`\`sh\n${spec.examples.join('\n')}\n\`\`\`\n`;
  return `### ${spec.path}\n\n${spec.summary.replace(/\.$/, '')}. \`kvctl ${spec.usage.replace(/ \[flags\]$/, '')}\`\n${more}${examples}${rows}`;
}

const kvctl = `${notice('cli/kvctl/commands.ts')}
# kvctl

\`kvctl\` takes etcdctl's commands and flags, writes its output formats, and uses its exit codes; it works with
etcd, too. Flags may appear anywhere; \`--\` ends them. Each global flag has an environment variable: \`KVCTL_ENDPOINTS\`
or else \`ETCDCTL_ENDPOINTS\` for \`--endpoints\`; giving both a variable and its flag is an error, as with etcdctl.
\`certs\` (see [Security](../guide/security.md)), \`cluster\` and \`dispatch\` run locally and take no global flags.

On a terminal, control characters appear as \`\\uXXXX\` and bytes that are not UTF-8 as \`\\xXX\`; values keep their line
breaks and tabs. A pipe or file receives keys and values unchanged.

Passwords and scripts on standard input may be UTF-8, or UTF-16 with a byte-order mark. Where etcdctl would
ignore a part of its input, kvctl refuses the command before it sends anything:

- an extra argument, such as the second word of an unquoted value;
- in \`txn\`, text after a comparison or after the third empty line, and a quote that is never closed;
- an empty new password, or one of several words with \`--interactive=false\`;
- a flag of the command that is repeated with other text, such as \`--peer-urls\`. The last value of a global flag, a switch, a number or a duration wins;
- an empty flag that would turn a protection off or select something else, such as \`--min=\` or \`--encryption-key-file=\`;
- a flag that has no effect beside the others, such as \`--password\` without \`--user\`.

With \`--cacert\`, \`--cert\` or \`--insecure-transport=false\`, an \`http://\` or \`unix://\` endpoint is refused. A command that
sends no password or token is exempt if all its endpoints are such ones on this machine, and for those that \`--cluster\` finds.
\`--insecure-skip-tls-verify\` enables no TLS, so with it a password or token needs \`https://\` or one of those flags.
kvctl removes passwords and tokens from the process list once it has started. A variable such as \`KVCTL_USER\` never appears there.

A command that could read only a part of its result prints that part, says what is missing, and exits with 1.

Exit codes: ${Object.entries(EXIT_CODES)
  .map(([number, meaning]) => `${number} ${meaning}`)
  .join(', ')}.

## Global flags

${table(['flag', 'default', 'meaning'], GLOBAL_FLAGS.map(flagRow))}

## Commands

${COMMANDS.map(command).join('\n')}
## Unsupported etcdctl commands

${table(
  ['command', 'reason and alternative'],
  Object.entries(REFUSED).map(([path, why]) => [code(path), cell(why)]),
)}
`;

const check = process.argv.includes('--check');
for (const [name, text] of Object.entries({ 'kvd.md': kvd, 'kvctl.md': kvctl })) {
  const file = join(root, 'docs', 'reference', name);
  if (!check) writeFileSync(file, text);
  else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
    process.stderr.write(`docs/reference/${name} is out of date: run "npm run build && npm run generate"\n`);
    process.exitCode = 1;
  }
}
