// Fails if the .proto files break the baseline by the rules in proto/buf.yaml.
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { BASELINE } from './baseline.mjs';
import { report } from './report.mjs';

const buf = createRequire(import.meta.url).resolve('@bufbuild/buf/bin/buf');
const args = [buf, 'breaking', 'proto', '--against', join(BASELINE, 'proto')];
const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
const problems = status === 0 ? [] : [`${stdout}${stderr}`.trim() || 'buf did not finish'];
report(problems, 'The protocol is not compatible with the last release.');
