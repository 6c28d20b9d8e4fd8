import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { MUTANTS } from './list/index.js';
import { mutantsPage, readMutantsPage, TABLE_FILE } from './table.js';

describe('the page of planted bugs', () => {
  it('parses back to the results that it was generated from', () => {
    const names = MUTANTS.slice(0, 3).map((mutant) => mutant.name);
    const shown = new Map(names.map((name, i) => [name, [i === 1 ? 'not in 40' : '7', 'bank']] as const));
    const page = mutantsPage(shown);
    expect(page).toContain('2 of 3 are found.');
    expect(readMutantsPage(page)).toEqual(shown);
  });

  it("matches the generator's output for the current list", () => {
    const page = readFileSync(TABLE_FILE, 'utf8');
    expect(mutantsPage(readMutantsPage(page))).toBe(page);
  });
});
