// Builds the copy of the project in which the tests run. Each file is compiled next to its source.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { projectFiles } from '../test-areas.mjs';
import { instrument, mutationsOf } from './mutations.mjs';

const SETUP_FILE = 'test/support/harness/each-file.js';
const WORLD = /^jepsen-lite\/search\/[^/]+\/run\.ts$/;

export const compiledName = (file) => file.replace(/\.ts$/, '.js');

const seedTests = (seeds) => `import { expect, it } from 'vitest';
import { runSeed } from './run.js';
it.each([${seeds}])('seed %i', async (seed) => expect((await runSeed(seed)).anomalies.join('; ')).toBe(''));
`;

export class Copy {
  /** The project's files at the time of the copy. */
  files = projectFiles();
  /** For each search world, a generated test file that runs its seeds. */
  worldTests = this.files.filter((file) => WORLD.test(file)).map((file) => `${dirname(file)}/sampled-seeds.test.ts`);
  #imports = new Map();

  constructor(folder) {
    this.folder = folder;
    for (const file of this.files) cpSync(file, join(folder, file));
    // Servers that a test starts run the project's own build, without mutations.
    for (const name of ['node_modules', 'dist']) symlinkSync(resolve(name), join(folder, name));
    mkdirSync(join(folder, 'tmp'), { recursive: true });
  }

  /**
   * Compiles the mutations in. It updates their lines, and marks those whose code no longer exists as outdated.
   * @param {import('./run.mjs').Result[]} results
   * @param {number[]} seeds The seeds of the search worlds.
   */
  build(results, seeds) {
    for (const result of results) result.isOutdated = true;
    const byKey = new Map(results.map((result) => [result.key, result]));
    for (const file of this.files.filter((file) => results.some((result) => result.file === file))) {
      const text = readFileSync(join(this.folder, file), 'utf8');
      const found = mutationsOf(file, text).filter(({ key }) => byKey.has(key));
      for (const { key, line } of found) Object.assign(byKey.get(key), { line, isOutdated: false });
      const numbered = found.map((mutation) => ({ ...mutation, id: byKey.get(mutation.key).id }));
      this.#write(file, instrument(text, numbered));
    }
    const args = '-p tsconfig.json --noCheck --outDir . --declaration false --sourceMap false'.split(' ');
    const tsc = spawnSync(resolve('node_modules/.bin/tsc'), args, { cwd: this.folder, encoding: 'utf8' });
    if (tsc.status !== 0) throw new Error(`the copy does not compile: ${tsc.error?.message ?? tsc.stdout}`);
    for (const file of this.worldTests) this.#write(compiledName(file), seedTests(seeds));
    this.#configureVitest();
  }

  /** @returns {Set<string>} The compiled files that `file` imports, directly or not. */
  dependenciesOf(file) {
    const found = new Set([compiledName(file)]);
    for (const next of found) for (const imported of this.#importsOf(next)) found.add(imported);
    return found;
  }

  #importsOf(file) {
    if (!this.#imports.has(file)) {
      const path = join(this.folder, file);
      const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
      const imports = [...text.matchAll(/['"](\.\.?\/[^'"\n]+\.js)['"]/g)].map(([, name]) => join(dirname(file), name));
      this.#imports.set(file, imports);
    }
    return this.#imports.get(file);
  }

  #configureVitest() {
    const test = {
      // vitest starts a worker only for a file. The runner never loads it.
      include: ['mutate.config.mjs'],
      runner: fileURLToPath(new URL('runner.mjs', import.meta.url)),
      setupFiles: existsSync(join(this.folder, SETUP_FILE)) ? [SETUP_FILE] : [],
      experimental: { viteModuleRunner: false, nodeLoader: false },
      // The runner limits CPU time and idle time instead.
      testTimeout: 0,
      hookTimeout: 0,
      // A mutation that is reached must belong to one test.
      maxConcurrency: 1,
      disableConsoleIntercept: true,
      cache: false,
    };
    this.#write('mutate.config.mjs', `export default ${JSON.stringify({ test })};\n`);
  }

  #write(file, text) {
    writeFileSync(join(this.folder, file), text);
  }
}
