// The compiler that API Extractor uses. TypeScript 7, which builds the project, has no stable programming interface.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

const require = createRequire(import.meta.url);

export const ts = createRequire(require.resolve('@microsoft/api-extractor'))('typescript');

/**
 * The `compilerOptions` of a project's tsconfig.json, for this compiler. It has the newest parts of the language only as `ESNext`.
 * @param {string} root
 */
export const compilerOptionsOf = (root) => ({
  ...JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).compilerOptions,
  lib: ['ESNext'],
});
