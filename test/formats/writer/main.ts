// Writes fixtures: node test/formats/writer/main.ts NAME...

import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';

// The sources name each other by their compiled files, and the build omits the writer.
registerHooks({
  resolve(specifier, context, next) {
    const source = specifier.replace(/^(\..*)\.js$/, '$1.ts');
    return next(source !== specifier && existsSync(new URL(source, context.parentURL)) ? source : specifier, context);
  },
});

const { WRITERS } = await import('./writers.js');
const names = process.argv.slice(2);
if (names.length === 0 || names.some((name) => !WRITERS.has(name)))
  throw new Error(`name one or more of these fixtures: ${[...WRITERS.keys()].join(', ')}`);
for (const name of names) {
  await WRITERS.get(name)?.(name);
  console.log(`wrote ${name}`);
}
