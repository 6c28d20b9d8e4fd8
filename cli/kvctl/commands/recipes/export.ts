// `recipe export`: serves the metrics of recipes until it is interrupted.

import { Registry } from '@prometheus-io/client';
import { Sources } from '../../../../src/observability/sources.js';
import { isRefusal } from '../../connection/rpc-error.js';
import { serveMetrics } from '../../process/metrics-server.js';
import { anyAbort, untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { write } from '../../text.js';
import { reporting, warnOf } from './command.js';
import { addRecipeMetrics } from './metrics.js';
import { gapsIn, type Searched, Survey, search, survey } from './survey.js';

const SEARCH_EVERY_MS = 60_000;

export const serve: Run = async (context, prefixes) => {
  const { listenMetricsUrl } = context.options<{ listenMetricsUrl: string }>();
  const [connection, client] = [await context.connection(), await context.client()];
  let searched: (Searched & { readonly atMs: number }) | undefined;
  let latest = new Survey();
  const refresh = async (): Promise<void> => {
    if (searched === undefined || performance.now() - searched.atMs >= SEARCH_EVERY_MS) {
      const found = await search(connection, prefixes);
      if (found.warning !== undefined && found.warning !== searched?.warning) warnOf(found.warning);
      searched = { ...found, atMs: performance.now() };
    }
    const known = gapsIn(latest.groups);
    latest = await survey(connection, client, searched.recipes);
    for (const gap of gapsIn(latest.groups)) if (!known.includes(gap)) warnOf(gap);
  };
  const registry = new Registry();
  addRecipeMetrics(new Sources(registry), () => latest);
  // A missing permission ends the command at once. An unreachable cluster only fails the scrapes.
  await reporting(
    context,
    refresh().catch((error) => (isRefusal(error) ? Promise.reject(error) : undefined)),
  );
  const interrupted = untilInterrupted();
  const server = await serveMetrics(listenMetricsUrl, registry, refresh);
  write(`Serving metrics at ${server.url}\n`);
  await anyAbort(interrupted);
  server.close();
};
