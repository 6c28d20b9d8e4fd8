// Golden-file tests of scripted dialogues. HEXKEEP_REWRITE_DIALOGUES=1 rewrites the files; review the diff afterwards.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

/**
 * Declares one test per script in `folder`: playing the script must reproduce the file. `least` is the minimum number
 * of scripts.
 */
export function goldenDialogues(title: string, folder: string, least: number, play: (script: string) => string): void {
  const files = readdirSync(folder).filter((name) => name.endsWith('.txt'));
  const rewrite = process.env['HEXKEEP_REWRITE_DIALOGUES'] === '1';

  describe(title, () => {
    it(`include at least ${least} scripts`, () => expect(files.length).toBeGreaterThanOrEqual(least));

    for (const name of files) {
      it(name.replace('.txt', '').replaceAll('-', ' '), () => {
        const path = join(folder, name);
        const script = readFileSync(path, 'utf8');
        const played = play(script);
        if (rewrite) writeFileSync(path, played);
        else expect(played).toBe(script);
      });
    }
  });
}
