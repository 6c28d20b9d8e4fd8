// Assigns files to areas. An area is a folder of src/ or cli/, with the folders of the same name in test/sim and test/.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** @returns {string} The output of git. Throws if it fails. */
export const git = (...args) =>
  execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: Number.MAX_SAFE_INTEGER });

const listed = (command, ...args) =>
  git(command, '-z', ...args)
    .split('\0')
    .filter((file) => existsSync(file));

/** @returns {string[]} The files that git neither tracks nor ignores. */
export const newFiles = () => listed('ls-files', '--others', '--exclude-standard');

/** @returns {string[]} */
export const projectFiles = () => [...new Set([...listed('ls-files'), ...newFiles()])].sort();

/** @returns {string[]} The files that differ from `commit`, including new ones. */
export const changedFiles = (commit) => [...listed('diff', '--name-only', commit, '--'), ...newFiles()];

/** @returns {string} For example, `lease` for src/lease/expiry.ts and for test/sim/lease/lease-ends.test.ts. */
export const areaOf = (path) => /^(?:(?:src|cli|test\/sim|test)\/)?([^/.]*)/.exec(path)[1];

export const isTest = (file) => file.endsWith('.test.ts');

const TEST_FOLDERS = ['src', 'proto', 'cli', 'examples', 'bench', 'jepsen-lite', 'test'];

/** @returns {string[]} Every *.test.ts file. It does not use git, because `npm test` needs only Node.js. */
export const testFiles = () =>
  TEST_FOLDERS.filter((folder) => existsSync(folder))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true }).map((name) => `${folder}/${name.replaceAll('\\', '/')}`),
    )
    .filter((file) => isTest(file) && !file.includes('/node_modules/'))
    .sort();

/** Whether `npm test` runs a test file. The other folders of test/ need real processes or other programs. */
export const isQuick = (file) => !/\.long\.test\.ts$|^test\/(?!sim\/|smoke\/|architecture)/.test(file);

/** Whether `file` is `path` or lies below it. */
export const isUnder = (file, path) => `${file}/`.startsWith(path.replace(/\/*$/, '/'));

/** Whether a test needs neither the build nor another program. */
export const isInProcess = (file) =>
  /^(src\/|test\/sim\/|test\/architecture)/.test(file) &&
  !/node:child_process|harness\/(cluster|member|programs|paths)\.js|\/\/ Needs:/.test(readFileSync(file, 'utf8'));
