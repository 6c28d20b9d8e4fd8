// An API server that keeps running while its store is restored to an earlier point, with the default flags.

import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { ControlPlane } from '../recovery/control-plane.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';
import { until } from '../support/harness/wait.js';
import { ApiClient, statusOf } from './api-client.js';

const MAPS = '/api/v1/namespaces/default/configmaps';
const RECOVERY_MS = 120_000;
const POLL_MS = 250;
const FOUNDING = /^--(name|data-dir|initial-(cluster|cluster-token|advertise-peer-urls))=/;

it('a running API server serves the restored state after "backup restore"', async () => {
  const target = temporaryFolder('backup');
  onTestFinished(() => removeFolder(target));
  await using store = await Cluster.start({ kind: 'hexkeep', size: 1, flags: [`--backup-target=${target}`] });
  const kubernetes = await ControlPlane.create();
  onTestFinished(() => kubernetes.close());
  const server = await kubernetes.startApiServer(store.endpoints);
  const api = new ApiClient(kubernetes.access);
  onTestFinished(() => api.close());
  const create = (name: string, value: string) =>
    api.create(MAPS, { metadata: { name, labels: { set: 'test' } }, data: { value } });
  /** `resourceVersion=0` reads the watch cache as it is, and no version asks for a consistent list. */
  const listed = async (query: string): Promise<string> => {
    const { items } = await api.list(`${MAPS}?labelSelector=set=test&${query}`);
    return items.map(({ metadata, data }) => `${metadata.name}=${data?.['value']}`).join(' ');
  };
  const cacheHas = (wanted: string): Promise<unknown> => {
    const has = async (): Promise<boolean> => (await listed('resourceVersion=0').catch(() => '')) === wanted;
    return until(`the watch cache to have ${wanted}`, has, RECOVERY_MS, POLL_MS);
  };

  await until('the default namespace', async () => (await statusOf(api.get('/api/v1/namespaces/default'))) === 200);
  await create('changed', 'good');
  const point = (await create('deleted', 'good')).metadata.resourceVersion;
  await api.patch(`${MAPS}/changed`, { data: { value: 'bad' } });
  await api.delete(`${MAPS}/deleted`);
  const added = await create('added', 'bad');
  await cacheHas('added=bad changed=bad');
  const stale = await api.get(`${MAPS}/changed`);
  const resume = () => api.watch(MAPS, `resourceVersion=${added.metadata.resourceVersion}`);
  const watch = await resume();

  const member = store.members[0] as Member;
  await member.stop();
  rmSync(member.options.dataDir, { recursive: true });
  const flags = [`--to-revision=${point}`, ...member.args().filter((flag) => FOUNDING.test(flag))];
  const command = [join(ROOT, 'dist', 'cli', 'kvctl.js'), 'backup', 'restore', target, ...flags];
  await promisify(execFile)(process.execPath, command, { env: cleanEnvironment() });
  await store.startAll();

  await cacheHas('changed=good deleted=good');
  expect(await listed('')).toBe('changed=good deleted=good');
  // The API server's own clients are told to list again, and their old versions no longer match.
  await until('the old watch to end', () => !watch.isOpen, RECOVERY_MS, POLL_MS);
  const resumed = await resume();
  await until('the resumed watch to end', () => !resumed.isOpen);
  expect(resumed.events).toMatchObject([{ type: 'ERROR', object: { code: 410 } }]);
  expect(await statusOf(api.update(`${MAPS}/changed`, stale))).toBe(409);
  const later = await create('later', 'good');
  expect(Number(later.metadata.resourceVersion)).toBeGreaterThan(Number(added.metadata.resourceVersion));
  await cacheHas('changed=good deleted=good later=good');
  expect(server.isRunning, server.log).toBe(true);
});
