// Checks that the rules, their unit tests, the runbooks, the Grafana dashboard and the metrics agree. Prometheus itself
// evaluates them in test/observability/prometheus.suite.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { allMetrics, recipeMetrics } from '../observability/all-metrics.js';
import { ROOT } from '../support/harness/paths.js';
import { DASHBOARD_QUERIES, RULE_TEST_FILES, RULES } from './monitoring-files.js';

interface RuleTests {
  readonly tests: { readonly alert_rule_test: { readonly alertname: string; readonly exp_alerts: unknown[] }[] }[];
}

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const PAGES = ['docs/guide/runbooks.md', 'docs/guide/monitoring.md', 'docs/reference/operations.md'];
const alerts = RULES.filter(({ alert }) => alert !== undefined);
const checks = RULE_TEST_FILES.flatMap((file) => (parse(readFileSync(file, 'utf8')) as RuleTests).tests).flatMap(
  (test) => test.alert_rule_test,
);
/** Each entry has the anchors of its alerts, a heading, a line that lists its alerts and findings, and the action. */
const runbooks = [...read('docs/guide/runbooks.md').matchAll(/^(?:(<a id=.*)\n\n)?### .*\n\n(.*)\n\n(?![#<]).+/gm)].map(
  ([, anchors = '', signs = '']) => ({ anchors, alerts: [...(signs.match(/\bHexkeep\w+/g) ?? [])] }),
);

describe.each(alerts)('$alert', ({ alert = '', labels, annotations }) => {
  it('has unit tests in which it fires and in which it does not', () => {
    const outcomes = checks.filter(({ alertname }) => alertname === alert).map((check) => check.exp_alerts.length > 0);
    expect(new Set(outcomes)).toEqual(new Set([true, false]));
  });

  it('has a severity that the monitoring guide routes', () => {
    expect(read('docs/guide/monitoring.md')).toContain(`severity="${labels?.['severity']}"`);
  });

  it('links to a runbook entry that names it and has an action', () => {
    expect(annotations?.['runbook']).toBe(`docs/guide/runbooks.md#${alert.toLowerCase()}`);
    const entry = runbooks.find((candidate) => candidate.alerts.includes(alert));
    expect(entry?.anchors).toContain(`<a id="${alert.toLowerCase()}"></a>`);
  });
});

it('the runbooks list every alert once, and no other', () => {
  expect(runbooks.flatMap((entry) => entry.alerts).sort()).toEqual(alerts.map(({ alert }) => alert).sort());
});

describe('the rules, the dashboard and the guides', async () => {
  const definitions = [...(await allMetrics()).definitions, ...recipeMetrics()];
  const expressions = [...RULES, ...DASHBOARD_QUERIES].map(({ expr }) => expr).join('\n');

  it('name only metrics that exist', () => {
    const known = new Set([
      ...definitions.flatMap(({ name, buckets }) => [name, ...(buckets ? [`${name}_bucket`, `${name}_count`] : [])]),
      ...RULES.map(({ record }) => record),
    ]);
    // One table lists the metrics of etcd that do not exist here. Its second column must name existing ones.
    const withoutAbsent = (page: string): string =>
      page.replace(/These metrics of etcd do not:\n\n(\|.*\n)+/, (table) => table.replace(/^\|[^|]*/gm, ''));
    const text = [expressions, ...PAGES.map(read).map(withoutAbsent)].join('\n');
    const used = text.match(/\b(?:hexkeep[_:]|etcd_|grpc_server_)[\w:]+/g) ?? [];
    expect(used.length).toBeGreaterThan(100);
    expect(used.filter((name) => !known.has(name))).toEqual([]);
  });

  it('select only buckets that exist', () => {
    const selected = [...expressions.matchAll(/(\w+)_bucket\{[^}]*\ble="([^"]+)"/g)];
    expect(selected).toHaveLength(2);
    for (const [, name, bound] of selected)
      expect(definitions.find((definition) => definition.name === name)?.buckets).toContain(Number(bound));
  });
});
