// What the Helm chart repeats from other files. A chart cannot refer to files outside its folder.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../support/harness/paths.js';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const rulesIn = (folder: string): string[][] =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.rules.yml'))
    .map((name) => [name, read(join(folder, name))]);

it('the chart has the current Prometheus rules', () => {
  const remedy = 'cp deploy/prometheus/*.rules.yml deploy/helm/hexkeep/files';
  expect(rulesIn('deploy/helm/hexkeep/files'), remedy).toEqual(rulesIn('deploy/prometheus'));
});

it('the chart has the version of the package', () => {
  const { version } = JSON.parse(read('package.json')) as { version: string };
  expect(parse(read('deploy/helm/hexkeep/Chart.yaml'))).toMatchObject({ version, appVersion: version });
});
