// The metrics of a member with every optional feature enabled, and those of `kvctl recipe export`.

import { Registry } from '@prometheus-io/client';
import { addRecipeMetrics } from '../../cli/kvctl/commands/recipes/metrics.js';
import { Survey } from '../../cli/kvctl/commands/recipes/survey.js';
import { BackupStats } from '../../src/backup/continuous/settings.js';
import { createMetrics, type Metrics, type MetricsOptions } from '../../src/observability/metrics.js';
import type { RequestCounters } from '../../src/observability/requests/request-metrics.js';
import { type Definition, Sources } from '../../src/observability/sources.js';
import { FakeNode } from '../support/fakes/node.js';

export async function allMetrics(): Promise<Metrics> {
  const node = await FakeNode.create();
  // `Required` makes the compiler report a new option that is missing here.
  const options: Required<Omit<MetricsOptions, 'health' | 'log' | 'state' | 'ticks' | keyof RequestCounters>> = {
    process: false,
    repairs: { completed: 0, completedMs: 0 },
    checks: { results: { match: 0, mismatch: 0, inconclusive: 0 }, hashingMs: 0 },
    standby: { health: undefined },
    backup: new BackupStats(),
    groups: [],
    transport: { peers: new Map() },
    probed: new Map(),
    machine: { certificates: async () => [], tlsFiles: async () => [], disks: async () => [] },
    auditFile: { written: 0, lost: 0 },
    encryption: { name: 'key', current: { id: 1 } } as MetricsOptions['encryption'],
  };
  const metrics = createMetrics(node.services, options);
  metrics.observer.connections?.({ open: 0, max: 0, refused: 0, untrusted: 0 });
  metrics.observer.limits?.(new Map());
  metrics.observer.memory?.({ bytes: 0, bytesMax: 0, refused: 0, delayed: 0 });
  return metrics;
}

export function recipeMetrics(): readonly Definition[] {
  const sources = new Sources(new Registry());
  addRecipeMetrics(sources, () => new Survey());
  return sources.definitions;
}
