// `npm run bench -- rows`: runs the same load against Hexkeep and etcd alternately and prints a table.

import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { removeFolder, temporaryFolder } from '../test/support/harness/cleanup.js';
import { etcdCaption } from './clusters/etcd-version.js';
import { type Server, serversFor } from './clusters/servers.js';
import { removeCertificates, type Subject, start } from './clusters/subject.js';
import { summarizeProfiles } from './measure/profile.js';
import { describeMeasurement, formatTable, type Measurement, type RowResult } from './measure/result-table.js';
import { note } from './note.js';
import { parseOptions } from './options.js';

/**
 * Measures the clusters alternately. The machine's speed varies within seconds, so short rounds give all of them the
 * same conditions.
 */
async function alternate(subjects: readonly Subject[], turns: number, found: OnMeasurement): Promise<void> {
  for (let turn = 0; turn < turns; turn++)
    for (const subject of turn % 2 === 0 ? subjects : subjects.toReversed())
      found(subject.server, await subject.measure());
}

type OnMeasurement = (server: Server, measurement: Measurement) => void;

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  const caption = options.peer === 'etcd' || options.peerOnly ? etcdCaption() : '';
  const profiles = options.profile ? temporaryFolder('profiles') : undefined;
  const table: RowResult[] = [];
  let failed = 0;
  for (const row of options.rows) {
    const results = new Map(serversFor(row, options).map((server) => [server, [] as Measurement[]]));
    const repeat = row.disruptive === true ? 1 : options.repeat;
    const turns = row.disruptive === true ? 1 : options.turns;
    const measureTogether = async (some: readonly Server[], found: OnMeasurement, into?: string): Promise<void> => {
      const subjects: Subject[] = [];
      try {
        for (const server of some) subjects.push(await start(row, server, options, into));
        // A cluster that was idle during the others' warm-up is up to a third slower for its next seconds.
        if (subjects.length > 1) await alternate(subjects, Math.ceil(options.warmUp / options.seconds), () => {});
        await alternate(subjects, turns, found);
      } finally {
        await Promise.all(subjects.map((subject) => subject.close()));
      }
    };
    const keep: OnMeasurement = (server, measurement) => {
      results.get(server)?.push(measurement);
      note(`${row.name} ${server.name}: ${describeMeasurement(measurement)}`);
    };
    const all = [...results.keys()];
    for (let i = 0; i < repeat; i++)
      for (const some of turns > 1 ? [all] : all.map((server) => [server]))
        await measureTogether(some, keep, profiles).catch((error: Error) => {
          failed++;
          note(`FAILED: ${error.message}`);
        });
    table.push({ title: row.title, results: new Map([...results].map(([{ name }, found]) => [name, found])) });
    if (profiles !== undefined) note(`\n== ${row.name}\n${summarizeProfiles(join(profiles, row.name))}`);
  }
  const text = `${caption}${formatTable(table)}`;
  process.stdout.write(`${text}\n`);
  if (options.out !== undefined) writeFileSync(resolve(options.out), `${text}\n`);
  if (profiles !== undefined) removeFolder(profiles);
  removeCertificates();
  process.exitCode = failed === 0 ? 0 : 1;
}

await main();
