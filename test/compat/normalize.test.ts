import { expect, it } from 'vitest';
import { comparable } from '../kvctl/run.js';
import { Aliases } from './normalize.js';

const DURATIONS = ['0s', '812ns', '953.2µs', '953.2Âµs', '1ms', '12.345678ms', '1.5s', '1m0.25s'];
const FORMS: Readonly<Record<string, (took: string) => string>> = {
  simple: (took) => `is healthy: successfully committed proposal: took = ${took}`,
  json: (took) => `{"health":true,"took":"${took}"}`,
  fields: (took) => `"Took" : ${took}`,
  table: (took) => `+${'-'.repeat(took.length + 2)}+\n|   true | ${took} |       |`,
  defrag: (took) => `Finished defragmenting etcd member[a]. took ${took}`,
};

it.each(Object.entries(FORMS))('a comparison ignores the duration in %s output, and its unit', (_, form) => {
  for (const mask of [(text: string) => new Aliases().render(text), comparable])
    expect([...new Set(DURATIONS.map(form).map(mask))]).toEqual([expect.stringContaining('<time>')]);
});
