// The documentation site. It is built from the Markdown files where they are, and renders them as GitHub does.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitepress';
import { PAGES, ROOT, sidebar, sitePathOf, urlOf } from '../pages.mjs';
import { copySources, repositoryLinks } from './links.mjs';

/** The path under which the site is served, such as `/hexkeep/`. */
const base = `${process.env.HEXKEEP_SITE_BASE ?? ''}/`.replace(/\/+$/, '/');

/** The anchor that GitHub gives a heading. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-');

/** Keeps Vue from evaluating `{{ }}` in code spans. */
function literalCodeSpans(md) {
  const render = md.renderer.rules.code_inline;
  md.renderer.rules.code_inline = (tokens, index, ...rest) => {
    tokens[index].attrSet('v-pre', '');
    return render(tokens, index, ...rest);
  };
}

/** The pages are outside this folder, so Node's resolution would not find Vue for them. */
const vueOfSite = {
  name: 'vue-of-site',
  enforce: 'pre',
  resolveId(id, _importer, options) {
    if (!/^vue($|\/)/.test(id)) return undefined;
    // The bundle that renders the HTML runs inside this folder.
    if (options.ssr) return { id, external: true };
    return this.resolve(id, fileURLToPath(import.meta.url), options);
  },
};

/**
 * Lets a pasted error message find its entry: its numbers are ignored, and its short words match only exactly. VitePress
 * sends these functions to the browser as text, so they cannot use anything else in this file.
 */
const searchOptions = {
  processTerm: (term) => (/^\d+$/.test(term) ? null : term.toLowerCase()),
  prefix: (_term, index, terms) => terms.length < 3 && index === terms.length - 1,
  fuzzy: (term) => term.length > 4 && 0.2,
  boostDocument: (url) => (/\/docs\/(guide|reference)\//.test(url) ? 2 : 1),
};

/** Everything in the repository's root that holds no page. */
const otherEntries = readdirSync(ROOT).filter((name) => !PAGES.some((page) => page.split('/')[0] === name));

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><path d="M16 2l12 7v14l-12 7-12-7V9z" fill="#3451b2"/></svg>`;

export default defineConfig({
  title: 'Hexkeep',
  description: 'A strongly consistent key-value store for coordination that speaks the etcd v3 API',
  base,
  srcDir: '..',
  srcExclude: otherEntries.flatMap((name) => [name, `${name}/**`]),
  rewrites: sitePathOf,
  head: [['link', { rel: 'icon', href: `data:image/svg+xml,${encodeURIComponent(ICON)}` }]],
  markdown: {
    anchor: { slugify },
    // GitHub shows braces as they are, as in the hash tag {D}.
    attrs: { disable: true },
    config: (md) => md.use(repositoryLinks, base).use(literalCodeSpans),
  },
  // The largest chunk is the search index, which is loaded only for a search.
  vite: { plugins: [vueOfSite], build: { chunkSizeWarningLimit: 2_000 } },
  buildEnd: ({ outDir }) => copySources(outDir),
  themeConfig: {
    nav: [
      { text: 'Get started', link: urlOf('docs/guide/getting-started.md') },
      { text: 'Guides', link: urlOf('docs/guide/README.md') },
      { text: 'Errors', link: urlOf('docs/reference/errors.md') },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { searchOptions } } },
  },
});
