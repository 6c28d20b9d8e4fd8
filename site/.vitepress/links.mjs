// Makes the relative links of the repository's Markdown work in the site. A link to a file that is not a page leads to a
// copy of it as text, so the site needs no repository to be reachable.
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { PAGES, pageAt, ROOT, sitePathOf, urlOf } from '../pages.mjs';

/** The files and folders that the rendered pages link to, each with one of those pages. */
const sources = new Map();

const IMAGE = /\.(png|svg)$/;
const copyOf = (path) => `source/${posix.join(path, '.').replace(/(^|\/)\./g, '$1_')}${IMAGE.test(path) ? '' : '.txt'}`;

function rewrite(token, page, base) {
  const [link, hash] = token.attrGet('href').split('#');
  if (link === '' || /^[a-z]+:/.test(link)) return;
  const target = posix.join(posix.dirname(page), decodeURI(link));
  const linked = pageAt(target);
  if (linked !== undefined) {
    token.attrSet('href', `${urlOf(linked)}${hash === undefined ? '' : `#${hash}`}`);
    return;
  }
  sources.set(target, page);
  token.attrSet('href', `${base}${copyOf(target)}`);
  // With a target, VitePress neither adds the base nor treats the link as a route.
  token.attrSet('target', '_self');
}

/** A plugin for markdown-it. */
export function repositoryLinks(md, base) {
  md.core.ruler.push('repository-links', ({ tokens, env }) => {
    const page = PAGES.find((page) => [page, sitePathOf(page)].includes(env.relativePath));
    if (page === undefined) return;
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.type === 'link_open' && token.attrGet('class') !== 'header-anchor') rewrite(token, page, base);
  });
}

/** Copies the linked files into the built site. A folder becomes a list of its files. Throws for dead links. */
export function copySources(outDir) {
  const dead = [...sources].filter(([path]) => path.startsWith('../') || !existsSync(join(ROOT, path)));
  if (dead.length > 0) throw new Error(dead.map(([path, page]) => `${page} has a dead link to ${path}`).join('\n'));
  for (const path of sources.keys()) {
    const [from, to] = [join(ROOT, path), join(outDir, copyOf(path))];
    mkdirSync(dirname(to), { recursive: true });
    writeFileSync(to, statSync(from).isDirectory() ? readdirSync(from).join('\n') : readFileSync(from));
  }
}
