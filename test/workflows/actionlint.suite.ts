// Checks the GitHub workflows with actionlint: npm run suite -- workflows.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { programPath } from '../support/third-party-programs.js';
import { WORKFLOW_FILES } from './workflows.js';

function lint(input: string): { readonly status: number | null; readonly output: string } {
  const { status, stdout, stderr } = spawnSync(programPath('actionlint'), ['-oneline', '-'], {
    input,
    encoding: 'utf8',
  });
  return { status, output: stdout + stderr };
}

describe.each(WORKFLOW_FILES.map((file) => [basename(file), readFileSync(file, 'utf8')]))('%s', (_, text) => {
  it('passes actionlint', () => {
    expect(lint(text)).toEqual({ status: 0, output: '' });
  });

  it('fails with a misspelled key', () => {
    expect(lint(text.replace('runs-on:', 'run-on:'))).toEqual({
      status: 1,
      output: expect.stringContaining('"run-on"'),
    });
  });
});
