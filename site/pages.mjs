// The pages of the documentation, and their order in the site's sidebar. Pages are named by their paths in the repository.
// The docs tests use this file too, so it imports nothing from the site's dependencies.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

const GUIDE_INDEX = 'docs/guide/README.md';
const DESIGN_INDEX = 'docs/design/README.md';

const read = (page) => readFileSync(join(ROOT, page), 'utf8');
const pagesIn = (folder) =>
  readdirSync(join(ROOT, folder), { recursive: true })
    .filter((path) => path.endsWith('.md'))
    .map((path) => `${folder}/${path.replaceAll(sep, '/')}`)
    .sort();

export const PAGES = [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'test/README.md',
  'bench/cost-check.md',
  'jepsen-lite/mutants.md',
  ...pagesIn('docs'),
  ...pagesIn('examples'),
];

/** The Markdown file that VitePress sees. A folder's README is its index, as on GitHub. */
export const sitePathOf = (page) => page.replace(/(^|\/)README\.md$/, '$1index.md');

/** The page's address below the site's base. */
export const urlOf = (page) =>
  `/${sitePathOf(page)
    .replace(/(^|\/)index\.md$/, '$1')
    .replace(/\.md$/, '.html')}`;

/** The page that a path of the repository shows, if any. */
export const pageAt = (path) => [path, posix.join(path, 'README.md')].find((page) => PAGES.includes(page));

function itemOf(page) {
  const [, title] = /^# (.*)$/m.exec(read(page)) ?? [];
  if (title === undefined) throw new Error(`${page} has no title`);
  return { text: title.replaceAll('`', ''), link: urlOf(page) };
}

/** The pages that `text`, a part of `index`, links to as a whole. */
const linkedFrom = (index, text) =>
  [...text.matchAll(/\]\(([^):#\s]+\.md)\)/g)].map(([, link]) => posix.join(posix.dirname(index), link));

const under = (folder, pages = PAGES) => pages.filter((page) => page.startsWith(`${folder}/`));

/** The index of the guides has one section for each of the reader's tasks. */
const taskGroups = () =>
  read(GUIDE_INDEX)
    .split(/^## /m)
    .slice(1)
    .map((text) => ({
      text: text.split('\n')[0],
      pages: linkedFrom(GUIDE_INDEX, text).filter((page) => /^(docs\/guide|examples)\//.test(page)),
    }));

/** Every page appears once, in the first group that names it. The last group takes all that remain, so none is missed. */
export function sidebar() {
  const groups = [
    { text: 'Overview', pages: ['README.md', GUIDE_INDEX, 'docs/benchmarks.md', 'CHANGELOG.md'] },
    ...taskGroups(),
    { text: 'More guides', pages: [...under('docs/guide'), ...under('examples')] },
    { text: 'Reference', pages: [...under('docs/reference'), 'docs/glossary.md'] },
    {
      text: 'How it works',
      collapsed: true,
      pages: [
        DESIGN_INDEX,
        ...under('docs/design', linkedFrom(DESIGN_INDEX, read(DESIGN_INDEX))),
        ...under('docs/design'),
      ],
    },
    { text: 'The project', collapsed: true, pages: ['CONTRIBUTING.md', 'test/README.md', ...PAGES] },
  ];
  const unlisted = new Set(PAGES);
  return groups
    .map(({ text, collapsed = false, pages }) => ({
      text,
      collapsed,
      items: pages.filter((page) => unlisted.delete(page)).map(itemOf),
    }))
    .filter(({ items }) => items.length > 0);
}
