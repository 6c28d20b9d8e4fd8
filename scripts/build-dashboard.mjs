// Builds the dashboard into dist/ui: one script and one style sheet that include their libraries, so that a member
// serves everything that the page needs.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rolldown } from 'rolldown';

const LIBRARIES = ['uplot', 'diff'];
/** Later sheets override earlier ones. */
const STYLES = [
  join('node_modules', 'uplot', 'dist', 'uPlot.min.css'),
  ...['base', 'layout', 'components', 'views'].map((name) => join('ui', 'styles', `${name}.css`)),
];

const folder = join('dist', 'ui');
const read = (file) => readFileSync(file, 'utf8');
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });

const bundle = await rolldown({
  input: join('ui', 'main.ts'),
  platform: 'browser',
  onLog: (level, log, handle) => handle(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log),
});
export const dashboard = await bundle.write({
  file: join(folder, 'main.js'),
  format: 'esm',
  minify: true,
  postBanner: `/* Includes ${LIBRARIES.join(' and ')}; see /ui/licenses.txt. */`,
});
await bundle.close();

copyFileSync(join('ui', 'index.html'), join(folder, 'index.html'));
writeFileSync(join(folder, 'style.css'), STYLES.map(read).join('\n'));
const licenses = LIBRARIES.map((name) => `${name}\n\n${read(join('node_modules', name, 'LICENSE'))}`);
writeFileSync(join(folder, 'licenses.txt'), licenses.join('\n\n'));
writeFileSync(join(folder, 'files.json'), JSON.stringify(readdirSync(folder)));
