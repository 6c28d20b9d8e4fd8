// Declares a test for each procedure on one shape. Filling a cluster is expensive, so each procedure continues on the
// cluster that the previous one has left. After a failure, or if it is selected alone, it gets a new one.

import { statfsSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { MiB } from '../../../src/constants/units.js';
import { canMountVolumes } from '../../support/harness/volume.js';
import { DataSet } from './data-set.js';
import type { Shape } from './shape.js';
import { Site } from './site.js';

export interface GuideProcedure {
  /** Begins with the name of the guide. */
  readonly name: string;
  /** Whether this machine lacks something that the procedure needs. */
  readonly isSkipped?: boolean;
  /** Asks for a new site, and changes it before its members start. */
  prepare?(site: Site): Promise<void>;
  /** Resolves to the site that serves afterwards, if that is another one. */
  run(site: Site): Promise<Site> | Promise<void>;
}

const LOG_LINES = 50;

async function closeSites(except?: Site): Promise<void> {
  for (const site of Site.open) if (site !== except) await site.close();
}

async function reportOn(site: Site): Promise<string> {
  const { cluster, steps, problems } = site;
  const lines = [`last steps: ${steps.slice(-5).join('; ')}`, ...problems];
  for (const { name, options } of cluster.running) {
    const { bavail, bsize } = statfsSync(options.dataDir);
    lines.push(`${name} has ${Math.round((bavail * bsize) / MiB)} MiB free`);
  }
  for (const command of cluster.running.length > 0 ? ['partition ring', 'doctor'] : []) {
    const { stdout } = await site.run(command, '--command-timeout=5s');
    lines.push(Buffer.from(stdout, 'latin1').toString());
  }
  for (const { name, log } of cluster.members) {
    const events = log.split('\n').filter((line) => !line.includes('"slowestStage"'));
    lines.push(...events.slice(-LOG_LINES).map((line) => `${name} ${line}`));
  }
  return `${lines.join('\n')}\n`;
}

export function onShape(shape: Shape, procedures: readonly GuideProcedure[]): void {
  describe.runIf(shape.volumeBytes === undefined || canMountVolumes)(shape.name, () => {
    let serving: Site | undefined;
    afterAll(() => closeSites());

    async function siteFor({ prepare }: GuideProcedure): Promise<Site> {
      if (serving !== undefined && prepare === undefined) return serving;
      await closeSites();
      const site = new Site(shape, new DataSet(shape.dataBytes));
      await prepare?.(site);
      await site.found();
      return site;
    }

    for (const procedure of procedures) {
      it.skipIf(procedure.isSkipped)(procedure.name, async () => {
        try {
          const site = await siteFor(procedure);
          serving = (await procedure.run(site)) ?? site;
          await serving.verify();
          expect([...Site.open].flatMap(({ problems }) => problems)).toEqual([]);
        } catch (error) {
          serving = undefined;
          for (const site of Site.open) process.stderr.write(`${procedure.name}: ${error}\n${await reportOn(site)}`);
          throw error;
        } finally {
          await closeSites(serving);
        }
      });
    }
  });
}
