// The rules and the Grafana dashboard of deploy/, parsed.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from '../support/harness/paths.js';

export interface Rule {
  readonly alert?: string;
  readonly record?: string;
  readonly expr: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

interface Panel {
  readonly title: string;
  readonly targets?: readonly { readonly expr: string }[];
}

const filesIn = (folder: string, ending: string): string[] =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith(ending))
    .map((name) => join(ROOT, folder, name));

export const RULE_FILES = filesIn('deploy/prometheus', '.rules.yml');
export const RULE_TEST_FILES = filesIn('test/deploy/rules', '.test.yml');

export const RULES: readonly Rule[] = RULE_FILES.flatMap((file) =>
  (parse(readFileSync(file, 'utf8')) as { groups: { rules: Rule[] }[] }).groups.flatMap(({ rules }) => rules),
);

const { panels } = JSON.parse(readFileSync(join(ROOT, 'deploy/grafana/hexkeep.json'), 'utf8')) as { panels: Panel[] };
export const DASHBOARD_QUERIES = panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr }) => ({ title, expr })),
);
