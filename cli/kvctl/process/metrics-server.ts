// The /metrics endpoint of a long-running command.

import { createServer, type RequestListener } from 'node:http';
import type { Registry } from '@prometheus-io/client';
import { listenOnTcp } from '../../../src/net/tcp-listen.js';
import { errorText } from '../connection/rpc-error.js';
import { refuse } from '../exit.js';
import { inline, warn } from '../text.js';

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
  const respond: RequestListener = async (request, response) => {
    if (request.url?.split('?')[0] !== '/metrics') return void response.writeHead(404).end();
    collecting ??= collect().finally(() => (collecting = undefined));
    const page = await collecting;
    if (page === undefined) response.writeHead(503).end("the metrics cannot be read; see kvctl's output\n");
    else response.writeHead(200, { 'content-type': registry.contentType }).end(page);
  };
  const address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const bound = await listenOnTcp(address, { createServer: () => createServer(respond), warn });
  return {
    url: url.replace(/\d+\/?$/, `${bound.port}/metrics`),
    close() {
      for (const server of bound.servers) server.close().closeAllConnections();
    },
  };
}
