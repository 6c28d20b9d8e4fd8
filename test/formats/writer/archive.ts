// Packs a fixture.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { archiveOf, EXPECTED_FILE, Fixture } from '../fixture.js';

/** The reserve holds no data, and LevelDB's own log has paths of this machine. */
const OMITTED = ['reserve', 'LOG', 'LOG.old', '*.peer'];

function pack({ folder }: Fixture, name: string): void {
  const options = [...OMITTED.map((pattern) => `--exclude=${pattern}`), '--owner=0', '--group=0', '--numeric-owner'];
  execFileSync('tar', ['-C', folder, '--sort=name', ...options, '-czf', archiveOf(name), '.']);
}

/** Packs the folder as it is now, with the result of `ask`, which gets a copy that it may change. */
export async function freeze(fixture: Fixture, name: string, ask: (copy: Fixture) => Promise<unknown>): Promise<void> {
  pack(fixture, name);
  await using copy = Fixture.unpack(name);
  writeFileSync(join(fixture.folder, EXPECTED_FILE), JSON.stringify(await ask(copy), undefined, 1));
  pack(fixture, name);
}
