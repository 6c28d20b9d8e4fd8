// `npm ci && npm start` builds once. The hooks of package.json run in a checkout whose build only counts its runs.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { ROOT } from '../support/harness/paths.js';

const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  scripts: Record<'postprepare' | 'prestart', string>;
};

it('builds before `npm start` only if the build is missing, has failed, or is outdated', {
  timeout: 60_000,
}, () => {
  const folder = temporaryFolder('first-run');
  const at = (path: string): string => join(folder, path);
  for (const path of ['node_modules/typescript', 'src']) mkdirSync(at(path), { recursive: true });
  cpSync(join(ROOT, 'scripts'), at('scripts'), { recursive: true });
  writeFileSync(at('package-lock.json'), JSON.stringify({ packages: {} }));
  const build = 'mkdir -p dist && touch built && test ! -e broken && if test -e b.ts; then mv b.ts src; fi';
  writeFileSync(at('package.json'), JSON.stringify({ scripts: { build } }));
  writeFileSync(at('src/a.ts'), 'one');
  const run = (hook: keyof typeof scripts, env = process.env): string => {
    rmSync(at('built'), { force: true });
    const { status } = spawnSync(scripts[hook], { cwd: folder, shell: true, env });
    return status !== 0 ? 'failed' : existsSync(at('built')) ? 'built' : 'kept';
  };

  expect([run('postprepare'), run('prestart')]).toEqual(['built', 'kept']);
  writeFileSync(at('src/a.ts'), 'two');
  expect([run('prestart'), run('prestart')]).toEqual(['built', 'kept']);
  rmSync(at('src/a.ts'));
  expect(run('prestart')).toBe('built');
  writeFileSync(at('other-node.cjs'), "Object.defineProperty(process, 'version', { value: 'v22.99.0' });");
  const otherNode = { ...process.env, NODE_OPTIONS: '--require ./other-node.cjs' };
  expect([run('prestart', otherNode), run('prestart', otherNode), run('prestart')]).toEqual(['built', 'kept', 'built']);
  rmSync(at('dist'), { recursive: true });
  expect(run('prestart')).toBe('built');
  writeFileSync(at('broken'), '');
  expect(run('postprepare')).toBe('failed');
  rmSync(at('broken'));
  // The build moves this file into src/, which stands for an edit that the compiler has missed.
  writeFileSync(at('b.ts'), 'three');
  expect(run('prestart')).toBe('built');
  expect(run('prestart'), 'after an edit during the build').toBe('built');
  removeFolder(folder);
});
