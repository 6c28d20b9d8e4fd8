// The shell completions of both commands, from the built tables of commands and flags.
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { readJson } from '../baseline.mjs';

/** The name under which each shell loads the script of a command on demand. */
const FILE_NAMES = {
  bash: (command) => command,
  zsh: (command) => `_${command}`,
  fish: (command) => `${command}.fish`,
};

/** Maps paths such as `zsh/_kvctl` to scripts. */
export async function completions() {
  const { FLAGS } = await import(pathToFileURL(resolve('dist', 'cli', 'kvd', 'flags.js')).href);
  const names = [...FLAGS.filter(({ effect }) => effect === 'used').map(({ name }) => name), 'help', 'version'];
  const flags = [...new Set(names)].map((name) => `--${name}`).join(' ');
  const kvd = {
    bash: `complete -o default -W '${flags}' kvd\n`,
    zsh: `#compdef kvd\nif [[ $PREFIX == -* ]]; then compadd -- ${flags}; else _files; fi\n`,
    fish: `complete -c kvd ${flags.replace(/(?<=^| )--/g, '-l ')}\n`,
  };
  const kvctl = readJson('package.json').bin.kvctl;
  return new Map(
    Object.entries(FILE_NAMES).flatMap(([shell, nameOf]) => [
      [`${shell}/${nameOf('kvd')}`, kvd[shell]],
      [`${shell}/${nameOf('kvctl')}`, execFileSync(process.execPath, [kvctl, 'completion', shell], { env: {} })],
    ]),
  );
}
