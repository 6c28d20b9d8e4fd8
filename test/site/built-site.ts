// Builds the documentation site, and serves it below a path, as GitHub Pages does.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { ROOT } from '../support/harness/paths.js';

export const BASE = '/hexkeep';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
};

/** Throws with VitePress's output if the build fails, as it does for a dead link. */
export function buildSite(folder: string): void {
  // vitest sets NODE_ENV to "test", which would select Vue's development build.
  const env = { ...process.env, NODE_ENV: undefined, HEXKEEP_SITE_BASE: BASE };
  const options = { cwd: join(ROOT, 'site'), env, encoding: 'utf8', stdio: 'pipe' } as const;
  execFileSync('npm', ['ci', '--prefer-offline', '--no-audit', '--no-fund'], options);
  execFileSync('npm', ['run', 'build', '--', '--outDir', folder], options);
}

/** The file of the built site that a URL's path names, if any. */
export function fileAt(folder: string, path: string): string | undefined {
  const file = join(folder, path.slice(BASE.length), path.endsWith('/') ? 'index.html' : '');
  return path.startsWith(`${BASE}/`) && existsSync(file) ? file : undefined;
}

export async function serveSite(folder: string): Promise<{ readonly server: Server; readonly url: string }> {
  const server = createServer((request, response) => {
    const file = fileAt(folder, new URL(request.url ?? '', 'http://site').pathname);
    if (file === undefined) response.writeHead(404).end();
    else response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'text/plain' }).end(readFileSync(file));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}` };
}
