// Checks that the directory of a program whose disk had no block files still opens.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { contentsOf, type ExpectedOfMember, historyOf } from './answers.js';
import { connect, EXPECTED_FILE, Fixture } from './fixture.js';
import { THIS_RELEASE } from './release.js';

it('segment-pages-0.6.0: a member converts the pages, and answers as its release did, also after a crash', async () => {
  await using fixture = Fixture.unpack('segment-pages-0.6.0');
  const { contents, history } = fixture.readJson<ExpectedOfMember>(EXPECTED_FILE);
  const hasPages = (): boolean => existsSync(join(fixture.folder, 'n1', 'member', 'state', 'segment-pages'));
  expect(hasPages()).toBe(true);
  for (const start of ['first start', 'second start']) {
    const members = await fixture.start(
      THIS_RELEASE,
      ['n1'],
      ['--name=default', '--initial-cluster=default=unix://n1.peer'],
    );
    using client = connect(THIS_RELEASE, members);
    expect(await contentsOf(THIS_RELEASE, client), start).toEqual(contents);
    expect(await historyOf(THIS_RELEASE, client, contents.revision), start).toEqual(history);
    expect(hasPages()).toBe(false);
    await fixture.kill();
  }
});
