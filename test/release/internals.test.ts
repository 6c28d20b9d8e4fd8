// The build ships only the public declarations.

import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { expectCompiles, RESOLUTIONS } from '../package/project.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';
import { writeFiles } from './checks.js';

const folder = temporaryFolder('internals');
afterAll(() => removeFolder(folder));

/** The text of each declaration file below `root`, by its path. */
const declarationsIn = (root: string): Record<string, string> =>
  Object.fromEntries(
    globSync('**/*.d.ts', { cwd: root }).map((file) => [file, readFileSync(join(root, file), 'utf8')]),
  );

it('the build removes what is tagged, and what only that reaches', () => {
  const dist = join(folder, 'sample');
  writeFiles(dist, {
    'index.d.ts': "export { Member } from './member.js';",
    'member.d.ts': `import type { Router, Shared as Both, Wiring } from './parts.js';
import type { Store } from './store.js';
interface Status {
    term: number;
    /** @internal */
    store: Store;
}
export declare class Member {
    /** @internal */
    constructor(store: Store);
    /** Routes. @internal */
    get router(): Router;
    start(both: Both, wiring: Wiring<string>): import('./parts.js').Result<Status>;
}
export declare function unexported(store: Store): void;`,
    'parts.d.ts': `export interface Router { shared: Shared }
/** Stays. */
export interface Shared { Router: number }
export type Result<T> = T[];
/** @internal */
export interface Wiring<T> { router: Router; value: T }`,
    'store.d.ts': 'export declare class Store {}',
  });
  const module = pathToFileURL(join(ROOT, 'scripts', 'declarations', 'public.mjs'));
  const script = `import('${module}').then(({ keepPublicDeclarations }) => keepPublicDeclarations('.', ['index.d.ts']))`;
  execFileSync(process.execPath, ['-e', script], { cwd: dist });
  expect(declarationsIn(dist)).toEqual({
    'index.d.ts': "export { Member } from './member.js';\nexport {};\n",
    'member.d.ts': `import type { Shared as Both, Wiring } from './parts.js';
interface Status {
    term: number;
}
export declare class Member {
    constructor(internal: { notPublic: never });
    start(both: Both, wiring: Wiring<string>): import('./parts.js').Result<Status>;
}
export {};
`,
    'parts.d.ts': `/** Stays. */
export interface Shared { Router: number }
export type Result<T> = T[];
export type Wiring<T = any> = any;
export {};
`,
  });
});

describe('the built declarations', () => {
  it('have no tagged part, and no internal type of the client library', () => {
    const INTERNAL = /@internal|(?:class|interface) (?:Connection|Space|Claim|GroupAccess|Memory|AttemptInternals)\b/;
    const files = Object.entries(declarationsIn(join(ROOT, 'dist')));
    expect(files.map(([file]) => file)).toContain(join('cjs', 'src', 'client', 'index.d.ts'));
    expect(files.flatMap(([file, text]) => (INTERNAL.test(text) ? [file] : []))).toEqual([]);
  });

  it('compile as ES modules and as CommonJS, and let a program construct only the public classes', async () => {
    const project = join(folder, 'project');
    mkdirSync(join(project, 'node_modules'), { recursive: true });
    symlinkSync(ROOT, join(project, 'node_modules', 'hexkeep'), 'junction');
    const code = `
      import { Client, Kv, MethodError, type Session } from 'hexkeep';
      export * as embedded from 'hexkeep/embedded';
      export * as grpc from 'hexkeep/grpc';
      export * as server from 'hexkeep/server';

      export const kv: Kv = new Client({ endpoints: ['localhost:2379'] }).kv;
      export const codeOf = (error: unknown) => error instanceof MethodError && error.code;
      export const instance: InstanceType<typeof Kv> = kv;
      export const asHelpersTakeIt: new (...args: any[]) => Kv = Kv;
      // @ts-expect-error
      new Kv();
      // @ts-expect-error
      new Kv({});
      // @ts-expect-error
      export class Own extends Kv { constructor() { super(); } }
      // @ts-expect-error
      export const end = (session: Session) => session.gone();
    `;
    // This project does not set `skipLibCheck`.
    await expectCompiles(project, code, undefined, [RESOLUTIONS.nodenext]);
  });
});
