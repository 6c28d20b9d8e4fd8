// The /metrics endpoint of a long-running command.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from 'prom-client';
import { refuse } from './exit.js';
import { errorText } from './rpc-error.js';
import { inline, warn } from './text.js';

export interface MetricsServer {
  readonly url: string;
  close(): void;
}

/** Listens at the URL of --listen-metrics-url. Concurrent scrapes share one call of `refresh`, and fail if it does. */
export async function serveMetrics(
  url: string,
  registry: Registry,
  refresh: () => Promise<void> = async () => {},
): Promise<MetricsServer> {
  const [, host, port] = /^http:\/\/\[?([^/]+?)\]?:(\d{1,5})\/?$/.exec(url) ?? [];
  if (host === undefined || Number(port) > 65_535) refuse('--listen-metrics-url: write http://HOST:PORT');
  const collect = async (): Promise<string | undefined> => {
    try {
      await refresh();
      return await registry.metrics();
    } catch (error) {
      warn(`a scrape failed: ${inline(errorText(error), process.stderr)}`);
      return undefined;
    }
  };
  let collecting: Promise<string | undefined> | undefined;
  const server = createServer(async (request, response) => {
    if (request.url?.split('?')[0] !== '/metrics') return void response.writeHead(404).end();
    collecting ??= collect().finally(() => (collecting = undefined));
    const page = await collecting;
    if (page === undefined) response.writeHead(503).end("the metrics cannot be read; see kvctl's output\n");
    else response.writeHead(200, { 'content-type': registry.contentType }).end(page);
  });
  await once(server.listen(Number(port), host), 'listening');
  return {
    url: url.replace(/\d+\/?$/, `${(server.address() as AddressInfo).port}/metrics`),
    close: () => server.close().closeAllConnections(),
  };
}
