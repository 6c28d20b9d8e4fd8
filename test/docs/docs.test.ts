// Checks that the documentation matches the code and that its links resolve.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { LAYERS } from '../architecture/rules.js';
import { ROOT } from '../support/harness/paths.js';
import { anchor } from './blocks.js';

const site = await import(new URL('../../site/pages.mjs', import.meta.url).href);
const pages: readonly string[] = site.PAGES;
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };

const anchorsOf = (path: string): string[] =>
  [...read(path).matchAll(/^#+ (.*)$|<a id="([^"]+)">/gm)].map(([, heading, id]) => id ?? anchor(heading as string));

describe.each(pages)('%s', (page) => {
  const text = read(page);

  it('has no broken links', () => {
    const broken = [...text.matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].filter(([, path = '', hash]) => {
      const target = path === '' ? page : join(dirname(page), path);
      if (!existsSync(join(ROOT, target))) return true;
      return hash !== undefined && !anchorsOf(target).includes(hash);
    });
    expect(broken.map(([link]) => link)).toEqual([]);
  });

  it('has no placeholder that GitHub would hide as HTML, or the site would evaluate', () => {
    const prose = text.replace(/^ *```.*?^ *```$|<!--.*?-->|`[^`]*`/gms, '');
    expect(prose.match(/(?<!\\)<(?!a id=|details>|summary>|br>|https?:)[a-z].*|\{\{.*/gi)).toBeNull();
  });

  it('names scripts and files that exist', () => {
    const runs = [...text.matchAll(/npm run ([\w:-]+)/g)].map(([, name]) => name);
    expect(runs.filter((name) => scripts[name as string] === undefined)).toEqual([]);
    // Paths in code spans that are relative to the repository root, such as src/x.ts.
    const files = [...text.matchAll(/`((?:src|proto|cli|docs|deploy|examples|bench|test|scripts|site)\/[\w./-]*)`/g)];
    expect(files.map(([, path]) => path).filter((path) => !existsSync(join(ROOT, path as string)))).toEqual([]);
  });
});

it('every page can be reached from the index', () => {
  const reached = new Set<string>();
  const visit = (page: string): void => {
    if (reached.has(page) || !existsSync(join(ROOT, page))) return;
    reached.add(page);
    for (const [, path] of read(page).matchAll(/\]\((?!https?:)([^)#\s]+\.md)/g))
      visit(join(dirname(page), path as string));
  };
  visit('README.md');
  expect(pages.filter((page) => !reached.has(page))).toEqual([]);
});

it("the site's sidebar has every page once", () => {
  const groups: readonly { readonly items: readonly { readonly link: string }[] }[] = site.sidebar();
  const links = groups.flatMap(({ items }) => items.map(({ link }) => link));
  expect(links.toSorted()).toEqual(pages.map(site.urlOf).sort());
});

it("the site's lock file names no registry", () => {
  expect(read('site/package-lock.json')).not.toContain('"resolved"');
});

it('the README starts with the demo and test commands, and CI runs the same test command', () => {
  const commands = [...read('README.md').matchAll(/```sh\n([^`]*)```/g)].map(([, block]) => block?.trim());
  expect(commands.slice(0, 2)).toEqual(['npm ci && npm start', 'npm ci && npm test']);
  // test/runner/suite.test.ts checks that this begins with `npm test`.
  expect(read('.ci/run')).toMatch(/^npm ci\n(#.*\n)*exec node scripts\/suite\.mjs ci\n$/m);
});

/** The path and content of every source, test and documentation file in a folder. */
const textsIn = (folder: string): (readonly [path: string, text: string])[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(?:ts|txt|md)$/.test(path))
    .map((path) => join(folder, path))
    .map((path) => [path, read(path)] as const);
const texts = ['src', 'test', 'jepsen-lite', 'docs'].flatMap(textsIn);

it('every page that the source refers to exists', () => {
  const named = texts.flatMap(([path, text]) =>
    [...text.matchAll(/(?<![\w/.-])docs\/[\w/-]+\.md/g)].map(([page]) => [path, page as string] as const),
  );
  expect(named.filter(([, page]) => !existsSync(join(ROOT, page)))).toEqual([]);
});

describe('rules', () => {
  const RULES = 'docs/design/rules.md';
  const DEFINITION = /^- \*\*([A-Z]\d+)\*\* /gm;
  const definedIn = (page: string): string[] => [...read(page).matchAll(DEFINITION)].map(([, rule]) => rule as string);
  /** The page on standbys states its rules where it explains them. */
  const defined = [RULES, 'docs/design/standby.md'].flatMap(definedIn);

  /** Some names look like rule numbers but are not: H3 map cells, and transaction anomalies such as G2. */
  const isOther = (path: string): boolean => path.startsWith('jepsen-lite/checkers/append');
  const OTHERS = /\bH3(?= cells|\]\()/g;
  /**
   * Matches a reference to a numbered design rule; B4.2c cites B4. It does not match 0xA1, 'B2', A1-B2 or hex dumps.
   */
  const CITED = /(?<![\w%#&.-]|\b[\dA-F]{2} )([A-ILMPQSUXY][1-9]\d?)(?:\.\d[a-c]?)?(?![\w'"`-]| [\dA-F]{2}\b)/g;
  const RANGE = /\b([A-ILMPQSUXY])(\d+) to[\s/*]+\1(\d+)\b/g;

  function citedIn([path, whole]: readonly [path: string, text: string]): string[] {
    if (isOther(path)) return [];
    const text = whole.replace(OTHERS, '').replace(DEFINITION, '');
    const ranges = [...text.matchAll(RANGE)].flatMap(([, letter, first, last]) =>
      Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => `${letter}${Number(first) + i}`),
    );
    return [...ranges, ...[...text.matchAll(CITED)].map(([, rule]) => rule as string)];
  }

  it.each([
    ['// B4.2c: open from the moment of appending. (E4, B2)', 'B4 E4 B2'],
    ['Rules S1 to\n// S3 of', 'S1 S2 S3 S1 S3'],
    ["0xA1, #B2, 'G2', A1-B2, E2 82 AC, C2A0, [H3](https://h3geo.org), H3 cells, %E2%82", ''],
  ])('are distinguished from similar text: %j', (text, cited) => {
    expect(citedIn(['', text]).join(' ')).toBe(cited);
  });

  it('are defined once, in the order of their letters', () => {
    const letters = definedIn(RULES).map((rule) => rule.charAt(0));
    expect([new Set(defined).size, letters]).toEqual([defined.length, letters.toSorted()]);
  });

  it('are defined if they are cited', () => {
    const cited = texts.flatMap((file) => citedIn(file).map((rule) => `${rule} in ${file[0]}`));
    expect(cited.filter((rule) => !defined.includes(rule.split(' ')[0] as string))).toEqual([]);
  });

  it('are cited somewhere', () => {
    const cited = new Set(texts.filter(([path]) => path !== RULES).flatMap(citedIn));
    expect(defined.filter((rule) => !cited.has(rule))).toEqual([]);
  });
});

it('the design overview lists the layers in the order that is enforced', () => {
  const listed = [...read('docs/design/README.md').matchAll(/^\| `([\w-]+)\/` \|/gm)].map(([, folder]) => folder);
  expect(listed).toEqual(LAYERS.toReversed());
});

describe('the request paths in the design overview', () => {
  const [, text = ''] = read('docs/design/README.md').split('\n## Request paths\n');

  it('name only files that exist', () => {
    const named = [...text.matchAll(/`(src\/[^`]+)`/g)].map(([, path]) => path as string);
    expect(named).not.toEqual([]);
    expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });
});

it.each([
  ['programs', 'generate-reference.mjs'],
  ['declarations', 'generate-api.mjs'],
  ['error tables', 'generate-errors.mjs'],
])('the reference generated from the %s is up to date', { timeout: 60_000 }, (_, script) => {
  const { status, stderr } = spawnSync(process.execPath, [`scripts/${script}`, '--check'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([0, '']);
});
