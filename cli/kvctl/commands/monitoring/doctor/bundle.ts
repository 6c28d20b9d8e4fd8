// The support bundle. It has only what the Diagnostics service and /metrics return, and neither has values or secrets.

import { gzipSync } from 'node:zlib';
import { DiagnosticsService } from '../../../../../proto/gen/diagnostics.js';
import type { Connection } from '../../../../../src/client/connection/connection.js';
import { errorText } from '../../../connection/rpc-error.js';
import { toUtf8 } from '../../../text.js';
import type { Diagnosis } from './consult.js';
import { diagnosisJson, diagnosisText, plain } from './print.js';
import { tarOf } from './tar.js';

const FOLDER = 'hexkeep-bundle';
const NAME_CHARACTERS_MAX = 40;

/** A member chooses its own name, which must not become a path. */
export const fileNameOf = (name: string): string => name.replace(/[^\w-]/g, '_').slice(0, NAME_CHARACTERS_MAX);

const jsonText = (value: unknown): string => `${JSON.stringify(value, undefined, 1)}\n`;

/** Returns a line for each part that could not be collected. */
async function collect(connection: Connection, add: (name: string, text: string) => void): Promise<string[]> {
  const missing: string[] = [];
  const attempt = <T>(what: string, response: Promise<T>): Promise<T | undefined> =>
    response.catch((error: unknown) => void missing.push(`${what}: ${toUtf8(errorText(error))}`));
  const addJson = async <T>(name: string, pending: Promise<T>): Promise<T | undefined> => {
    const response = await attempt(name, pending);
    if (response !== undefined) add(name, jsonText(plain(response)));
    return response;
  };
  const [report] = await Promise.all([
    addJson('reports.json', connection.unary(DiagnosticsService.report, {}, 'read')),
    addJson('samples.json', connection.unary(DiagnosticsService.samples, {}, 'read')),
    addJson('events.json', connection.unary(DiagnosticsService.events, {}, 'read')),
    addJson('slow-requests.json', connection.unary(DiagnosticsService.slowRequests, {}, 'read')),
  ]);
  for (const { name } of report?.absent ?? []) missing.push(`member ${name}: it sent no report`);
  for (const { name, memberId, settings } of report?.reports ?? []) {
    const folder = `${fileNameOf(name)}-${memberId.toString(16)}`;
    add(`${folder}/settings.txt`, settings.map((setting) => `${setting.name}: ${setting.value}\n`).join(''));
    const logs = await attempt(`the log of ${name}`, connection.unary(DiagnosticsService.logs, { memberId }, 'read'));
    if (logs === undefined) continue;
    add(`${folder}/log.jsonl`, logs.lines.map((line) => `${line}\n`).join(''));
    add(`${folder}/metrics.txt`, logs.metrics);
  }
  return missing;
}

export async function createBundle({
  response,
  connection,
  metrics,
}: Diagnosis): Promise<{ archive: Buffer; missing: string[] }> {
  const files = new Map<string, string>();
  const add = (name: string, text: string): void => void files.set(`${FOLDER}/${name}`, text);
  add('findings.txt', diagnosisText(response));
  add('findings.json', jsonText(diagnosisJson(response)));
  for (const [i, [endpoint, text]] of [...metrics].entries()) add(`${i + 1}-${fileNameOf(endpoint)}/metrics.txt`, text);
  const missing =
    connection === undefined
      ? ['logs, settings and reports: no member accepts requests']
      : await collect(connection, add);
  if (missing.length > 0) add('missing.txt', `${missing.join('\n')}\n`);
  return { archive: gzipSync(tarOf(files, Date.now())), missing };
}
