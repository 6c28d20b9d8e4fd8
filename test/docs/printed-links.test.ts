// Checks the links to the manual that users find outside it: in messages, alerts and deployment files.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const RELEASED_ALERTS = `
  availabilityfastburn availabilityslowburn backupdiverged backupgap backuplagging backupsnapshotold backupstopped
  certificateexpiresnow certificateexpiressoon clusterdown corruption deadletters diskalmostfull diskfull
  diskstalled eventloopblocked frequentelections largeresponses latencyfastburn latencyslowburn memberdown noleader
  nospace outboxlagging ownersunbalanced peerunreachable queuestalled quorumatrisk quotaalmostfull quotafillingup
  recipeexporterdown requestsrejected resourcesunowned sagasstuck slowdisk slowpeerlink standbylagging
  takeoverfastburn takeoverslowburn watcherstalled`;

/** The alert rules and the `kvctl doctor` of 0.2.0 stay in use after the manual has changed. */
const RELEASED_LINKS = [
  ...RELEASED_ALERTS.trim()
    .split(/\s+/)
    .map((alert) => `docs/guide/runbooks.md#hexkeep${alert}`),
  'docs/guide/troubleshooting.md#quorum-lost',
];

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

function linksIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .map((path) => join(folder, path))
    .filter((path) => !path.endsWith('.test.ts') && statSync(join(ROOT, path)).isFile())
    .flatMap((path) => read(path).match(/(?<![\w/.-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? []);
}

function isBroken(link: string): boolean {
  const [page = '', anchor] = link.split('#');
  if (!existsSync(join(ROOT, page))) return true;
  if (anchor === undefined) return false;
  const text = read(page);
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w\s-]/g, '')
      .replaceAll(' ', '-'),
  );
  return !headings.includes(anchor) && !text.includes(`<a id="${anchor}">`);
}

it('notices a missing page and a missing anchor', () => {
  const page = 'docs/guide/runbooks.md';
  const links = [page, `${page}#space`, `${page}#missing`, page.replace('runbooks', 'missing')];
  expect(links.map(isBroken)).toEqual([false, false, true, true]);
});

it.each(['cli', 'deploy', 'src'])('the links in %s resolve', (folder) => {
  const links = [...new Set(linksIn(folder))];
  expect(links).not.toEqual([]);
  expect(links.filter(isBroken)).toEqual([]);
});

it('the links that 0.2.0 prints still resolve', () => {
  expect(RELEASED_LINKS.filter(isBroken)).toEqual([]);
});
