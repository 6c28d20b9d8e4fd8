// Serves the dashboard's static files from the build output.

import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HttpRequest, HttpResponse, HttpRoutes } from '../../src/rpc/handlers.js';
import { getOnly } from '../../src/server/http.js';

const FOLDER = fileURLToPath(new URL('../../ui', import.meta.url));

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
};

/** Content security policy: the page loads nothing from other origins, sends nothing to them, and cannot be framed. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self'; img-src 'self' data:; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const headersOf = (file: string): Record<string, string> => ({
  'content-type': TYPES[extname(file)] as string,
  'content-security-policy': POLICY,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  // The files are small and must match the server's version, so browsers must not reuse a cached copy without asking
  // the server.
  'cache-control': 'no-cache',
});

const served = (file: string) =>
  getOnly(async () => ({ status: 200, headers: headersOf(file), body: await readFile(file) }));

/** The response to `/` for clients other than browsers; the same as for any unknown path. */
const NOT_FOUND: HttpResponse = {
  status: 404,
  headers: { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' },
  body: '404 page not found\n',
};

/** Redirects browsers to the dashboard. Only browsers list text/html explicitly in their Accept header. */
const root = async ({ method, headers }: HttpRequest): Promise<HttpResponse> => {
  const isBrowser = method === 'GET' && headers['accept']?.includes('text/html') === true;
  return isBrowser ? { status: 302, headers: { location: '/ui', vary: 'accept' }, body: '' } : NOT_FOUND;
};

/** Returns the dashboard's routes, or none if it has not been built. */
export function pages(): HttpRoutes {
  let files: string[];
  try {
    files = JSON.parse(readFileSync(join(FOLDER, 'files.json'), 'utf8')) as string[];
  } catch {
    return new Map();
  }
  const index = served(join(FOLDER, 'index.html'));
  return new Map([
    ['/', root],
    ['/ui', index],
    ['/ui/', index],
    ...files.map((file) => [`/ui/${file}`, served(join(FOLDER, file))] as const),
  ]);
}
