// The frame and the text of an SVG chart.

const WIDTH = 880;

// The chart has its own background, so it stays readable where the page's theme differs from the system's.
const STYLE = `
text { font: 13px system-ui, sans-serif; fill: #1f2328; }
.background { fill: #ffffff; stroke: #d1d9e0; }
.heading { font-weight: 600; }
.muted { font-size: 12px; fill: #59636e; }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc; }
  .background { fill: #0d1117; stroke: #3d444d; }
  .muted { fill: #9198a1; }
}`;

const escaped = (content: string): string => content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
export const text = (x: number, y: number, content: string, style?: string): string =>
  `<text x="${x}" y="${y}"${style === undefined ? '' : ` class="${style}"`}>${escaped(content)}</text>`;

/** A whole image, with its background. `style` adds CSS rules. */
export const svg = (title: string, height: number, shapes: readonly string[], style = ''): string =>
  [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${title}</title>`,
    `<style>${STYLE}${style}\n</style>`,
    `<rect x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6" class="background"/>`,
    ...shapes,
    '</svg>\n',
  ].join('\n');
