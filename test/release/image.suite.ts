// The container image, built by a replay of the Dockerfile's steps: npm run suite -- release.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { compose, type Service, services } from '../deploy/compose-file.js';
import { canReplay, createNetwork, Image, type RunOptions } from '../deploy/image-replay.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { until } from '../support/harness/wait.js';

const START_MS = 90_000;
const running = new Set<ChildProcess>();
let folder: string;
let image: Image;
let networks = new Map<string, ChildProcess>();
let log = '';

function start(args: readonly string[], options: RunOptions, entrypoint = image.words('ENTRYPOINT')): ChildProcess {
  const child = image.start([...entrypoint, ...(args.length > 0 ? args : image.words('CMD'))], options);
  child.stderr?.on('data', (chunk) => {
    log += chunk;
  });
  running.add(child);
  return child;
}

/** Resolves to the exit code. */
async function stop(child: ChildProcess, signal = image.config.get('STOPSIGNAL')): Promise<number | null> {
  running.delete(child);
  if (child.kill(signal as NodeJS.Signals)) await once(child, 'exit');
  return child.exitCode;
}

const succeeds = (words: readonly string[], options: RunOptions): Promise<boolean> =>
  image.output(words, options).then(
    () => true,
    () => false,
  );

const untilSucceeds = (words: readonly string[], options: RunOptions): Promise<unknown> =>
  until(words.join(' '), () => succeeds(words, options), START_MS, 2_000).catch((error) =>
    expect.fail(`${error}\n${log}`),
  );

const on = (host: string): RunOptions => ({ network: networks.get(host) as ChildProcess });
const fetching = (url: string): string[] => ['node', '-e', `fetch('${url}').then((r) => process.exit(r.ok ? 0 : 1))`];

function startService([name, { command, volumes }]: [string, Service]): ChildProcess {
  const mounts = volumes.map((volume) => volume.split(':')).map(([source = '', path]) => [path, join(folder, source)]);
  return start(command, { ...on(name), volumes: Object.fromEntries(mounts) });
}

describe.runIf(canReplay)('the image', () => {
  beforeAll(async () => {
    folder = temporaryFolder('image');
    image = await Image.build(folder);
    networks = await createNetwork(image, [...services.map(([name]) => name), 'recipes', 'alone']);
  });

  afterEach(async () => {
    await Promise.all([...running].map((child) => stop(child, 'SIGKILL')));
    log = '';
  });

  afterAll(() => {
    for (const holder of networks.values()) holder.kill('SIGKILL');
    removeFolder(folder);
  });

  it('has the dashboard and the demo, but neither jepsen-lite nor the benchmarks', async () => {
    const dist = join(image.root, 'opt', 'hexkeep', 'dist');
    expect(readdirSync(join(dist, 'ui'))).toContain('files.json');
    expect(readdirSync(dist).filter((name) => /^(jepsen-lite|bench|test)$/.test(name))).toEqual([]);
    // The demo uses jepsen-lite's fault proxies, which the build must inline.
    const demo = join(dist, 'examples', 'dispatch');
    for (const file of readdirSync(demo).filter((name) => name.endsWith('.js')))
      expect(readFileSync(join(demo, file), 'utf8'), file).not.toMatch(/from ['"].*jepsen-lite/);
    await image.output(['node', '/opt/hexkeep/dist/examples/dispatch/demo.js'], on('alone'));
  });

  it("runs Compose's services as an unprivileged user, and keeps their data across a restart", async () => {
    for (const [name, { content }] of Object.entries(compose.configs))
      writeFileSync(join(image.root, name), content.replace(/\$\{\w+:-(.*)\}/, '$1'), { mode: 0o444 });
    for (const [name] of services) await image.createVolume(join(folder, name));
    const members = services.map(startService);
    for (const [name] of services) await untilSucceeds(image.words('HEALTHCHECK'), on(name));
    expect(members.map(({ pid }) => statSync(`/proc/${pid}`).uid)).toEqual([1000, 1000, 1000]);
    expect(await image.output(['kvctl', 'put', 'key', 'value'], on('node1'))).toBe('OK\n');

    const { command, entrypoint } = compose.services['recipes'] as Service;
    const exporter = start(command, on('recipes'), entrypoint);
    await untilSucceeds(fetching('http://recipes:2383/metrics'), on('node1'));
    await stop(exporter);

    expect(await Promise.all(members.map((member) => stop(member)))).toEqual([0, 0, 0]);
    expect(await succeeds(image.words('HEALTHCHECK'), on('node1'))).toBe(false);
    services.map(startService);
    await untilSucceeds(image.words('HEALTHCHECK'), on('node3'));
    expect(await image.output(['kvctl', '--endpoints=node3:2379', 'get', 'key'], on('alone'))).toBe('key\nvalue\n');
  });

  it('serves other hosts from its volume when nothing is set', async () => {
    const volume = join(folder, 'plain');
    await image.createVolume(volume);
    start([], { ...on('alone'), volumes: { '/data': volume } });
    await untilSucceeds(fetching('http://alone:2379/readyz'), on('node1'));
    expect(readdirSync(volume)).toContain('member');
  });

  it('obeys the variables for the data directory and TLS, as a user without a name, as on OpenShift', async () => {
    const [unused, own] = [join(folder, 'unused'), join(folder, 'own')];
    await image.createVolume(unused);
    // What the kubelet does for fsGroup.
    mkdirSync(own);
    chownSync(own, 0, 1_000_660_000);
    chmodSync(own, 0o2775);
    const options = {
      ...on('alone'),
      user: '1000660000:1000660000',
      volumes: { '/data': unused, '/own': own },
      env: { ETCD_DATA_DIR: '/own/store', ETCD_AUTO_TLS: 'true' },
    };
    start([], options);
    await untilSucceeds(image.words('HEALTHCHECK'), options);
    const secure = ['--endpoints=https://alone:2379', '--insecure-skip-tls-verify'];
    await untilSucceeds(['kvctl', ...secure, 'put', 'key', 'value'], options);
    expect(await succeeds(fetching('http://alone:2379/readyz'), options)).toBe(false);
    expect([readdirSync(unused), readdirSync(own)]).toEqual([[], ['store']]);
  });
});
