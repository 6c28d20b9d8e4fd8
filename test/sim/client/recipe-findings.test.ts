// The doctor's checks of recipes, on a simulated cluster.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { prefixRange } from '../../../src/client/index.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import {
  AGE_MS_WARNING,
  diagnoseRecipes,
  IMBALANCE_WARNING,
  LAG_MS_WARNING,
  RECIPE_CHECKS,
} from '../../../src/client/recipes/status/findings.js';
import { findRecipes } from '../../../src/client/recipes/status/search.js';
import { errors } from '../../../src/errors.js';
import { inScene, type Scene } from './recipe-scene.js';

async function findingsOf(
  cluster: Scene['cluster'],
  { laterMs = 0, readsMax = 100, signal = new AbortController().signal } = {},
): Promise<string[]> {
  const reader = readerOf(cluster.connection('main'), { signal });
  const search = findRecipes(reader, Buffer.of(), [prefixRange('')], { readsMax });
  const { findings } = await diagnoseRecipes({ ...reader, wallMs: () => reader.wallMs() + laterMs }, search);
  return findings.map(({ severity, check, recipe }) => `${severity} ${check} ${recipe?.name ?? ''}`.trim());
}

it('has a check and a runbook entry for each alert, with its threshold', () => {
  const rules = readFileSync('deploy/prometheus/recipes.rules.yml', 'utf8');
  const alerts = [...rules.matchAll(/alert: Hexkeep(\w+)\n.* > ([\d.]+)\n/g)];
  expect(alerts.map(([, name]) => name?.replace(/\B[A-Z]/g, '-$&').toLowerCase())).toEqual(RECIPE_CHECKS);
  expect(alerts.map(([, , limit]) => Number(limit))).toEqual([
    0,
    IMBALANCE_WARNING,
    0,
    0,
    AGE_MS_WARNING / 1_000,
    0,
    LAG_MS_WARNING / 1_000,
    0,
  ]);
  for (const check of RECIPE_CHECKS) expect(readFileSync('docs/guide/runbooks.md', 'utf8')).toContain(`\`${check}\``);
});

it('warns of messages, jobs and sagas once they have waited too long', () =>
  inScene(async ({ cluster, client }) => {
    await client.outbox.open('o').add(1);
    await client.queue.open('q').enqueue(1);
    await client.saga.define('s', [{ name: 'step', run: () => {} }]).start('1', null);
    expect(await findingsOf(cluster, { laterMs: 55_000 })).toEqual(['NOTE outbox-lagging o']);
    for (const laterMs of [65_000, 295_000])
      expect(await findingsOf(cluster, { laterMs })).toEqual(['WARNING outbox-lagging o']);
    expect(await findingsOf(cluster, { laterMs: 305_000 })).toEqual([
      'WARNING outbox-lagging o',
      'WARNING queue-stalled q',
      'WARNING queue-stalled s',
    ]);
  }));

it('reports a group without workers and an unbalanced one, but not a healthy one', () =>
  inScene(async ({ cluster, client, sleep }) => {
    const group = client.ownership.group('g');
    const session = () => client.lease.session(10);
    await group.add(['a', 'b', 'c', 'd', 'e', 'f']);
    expect(await findingsOf(cluster)).toEqual(['CRITICAL resources-unowned g']);
    await group.join({ name: 'anna', session }, () => {});
    await sleep(5_000);
    expect(await findingsOf(cluster)).toEqual([]);
    await group.join({ name: 'bert', session, resourcesMax: 1 }, () => {});
    await sleep(5_000);
    expect(await findingsOf(cluster)).toEqual(['WARNING owners-unbalanced g']);
  }));

it('says so if its search ends early or a read fails', () =>
  inScene(async ({ cluster }) => {
    expect(await findingsOf(cluster, { readsMax: 0 })).toEqual(['NOTE recipes-unchecked']);
    expect(await findingsOf(cluster, { signal: AbortSignal.abort() })).toEqual(['NOTE recipes-unchecked']);
  }));

it('reports nothing at a cluster that sends its clients to the other one of its pair', () =>
  inScene(async ({ cluster }) => {
    const reader = readerOf(cluster.connection('main'), {});
    for (const refusal of [errors.switchedOver, errors.standbyRestored])
      expect(await diagnoseRecipes(reader, Promise.reject(refusal()))).toEqual({ findings: [], checks: [] });
  }));
