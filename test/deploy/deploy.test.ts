// Tests the container files without a container engine, by parsing them. test/release/image.suite.ts builds the image.

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ALLOCATOR_ENVIRONMENT } from '../../cli/kvd/allocator.js';
import { toNodeConfig } from '../../cli/kvd/config.js';
import { parseConfigFile } from '../../cli/kvd/config-file.js';
import { IMAGE_VOLUME } from '../../cli/kvd/image-defaults.js';
import { withInitialCluster } from '../../cli/kvd/join-settings.js';
import { parseArguments, parseEnvironment } from '../../cli/kvd/settings.js';
import { importsOf } from '../architecture/scan.js';
import { ROOT } from '../support/harness/paths.js';
import { compose, read, services } from './compose-file.js';
import { instructionsOf, stagesOf } from './dockerfile.js';
import { contextPaths } from './image-replay.js';
import { RULE_FILES } from './monitoring-files.js';

/** TypeScript files of a folder that go into the build. */
const sourcesOf = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .map((path) => posix.join(folder, path));

const image = stagesOf(read('Dockerfile')).flatMap(({ instructions }) => instructions);
const last = instructionsOf();
const lastOf = (name: string): string | undefined => last.findLast((i) => i.name === name)?.rest;

it('the image has the environment with which members are tested', () => {
  const variables = last.filter(({ name }) => name === 'ENV').map(({ rest }) => rest.split('='));
  expect(Object.fromEntries(variables)).toMatchObject(ALLOCATOR_ENVIRONMENT);
});

describe('docker-compose.yml', () => {
  it('starts three members that agree about the cluster', async () => {
    expect(services.map(([name]) => name)).toEqual(['node1', 'node2', 'node3']);
    for (const [name, service] of services) {
      const variables = parseEnvironment(service.environment ?? {}, expect.unreachable);
      const settings = new Map([...variables, ...parseArguments(service.command).settings]);
      const config = toNodeConfig(await withInitialCluster(settings, () => false));
      expect(config.name).toBe(name);
      expect(settings.get('join')).toBe(services.map(([name]) => `http://${name}:2380`).join());
      expect(settings.get('bootstrap-expect')).toBe(String(services.length));
      expect(config.advertisePeerUrls).toEqual([`http://${name}:2380`]);
      expect(config.advertiseClientUrls).toEqual([`http://${name}:2379`]);
      expect(config.unsafeNoFsync).toBe(false);
      expect(config.corsOrigins).toEqual(['loopback']);
      expect(config.hostWhitelist).toBeUndefined();
      expect(config.autoCompaction).toEqual({ mode: 'periodic', retentionMs: 3_600_000 });
      expect(config.compactsBeforeQuota).toBe(true);
    }
  });

  it('uses only flags of the last release, so that its image can be rolled back', () => {
    const released: string[] = JSON.parse(read('test/package/released.json')).kvdFlags.split(' ');
    const used = services.flatMap(([, { command }]) => [...parseArguments(command).settings.keys()]);
    expect(used.filter((flag) => !released.includes(flag))).toEqual([]);
  });

  it('gives each a volume, a host name and a port of its own', () => {
    for (const [name, { hostname, volumes }] of services) {
      expect(hostname).toBe(name);
      expect(volumes).toEqual([`${name}:/data`]);
      expect(compose.volumes).toHaveProperty(name);
    }
    const published = services.flatMap(([, { ports }]) => ports.map((p) => p.split(':')[1]));
    expect(new Set(published).size).toBe(3);
  });

  it('builds the image in one service, and pulls it in none', () => {
    const users = Object.entries(compose.services).filter(([, { image }]) => image.startsWith('hexkeep:'));
    expect(users.filter(([, { build }]) => build !== undefined).map(([name]) => name)).toEqual(['node1']);
    expect(new Set(users.map(([, { image, pull_policy }]) => `${image} ${pull_policy}`))).toEqual(
      new Set([`hexkeep:${JSON.parse(read('package.json')).version} never`]),
    );
  });
});

describe('the monitoring profile of docker-compose.yml', () => {
  const monitors = Object.entries(compose.services).filter(([, { profiles }]) => profiles?.includes('monitoring'));
  const mounts = monitors.flatMap(([, { volumes = [] }]) => volumes.map((volume) => volume.split(':')));

  it('adds Prometheus and Grafana on loopback, with files and volumes that exist', () => {
    expect(monitors.map(([name, { ports }]) => [name, ports])).toEqual([
      ['recipes', undefined],
      ['prometheus', ['127.0.0.1:9090:9090']],
      ['grafana', ['127.0.0.1:3000:3000']],
    ]);
    for (const [source = ''] of mounts)
      expect(source.startsWith('./') ? existsSync(join(ROOT, source)) : source in compose.volumes, source).toBe(true);
  });

  it('scrapes every member and loads every rule file', () => {
    const config = parse(read('deploy/prometheus/prometheus.yml'));
    expect(config.scrape_configs[0].static_configs[0].targets).toEqual(services.map(([name]) => `${name}:2379`));
    expect(config.scrape_configs[1].static_configs[0].targets).toEqual(['recipes:2383']);
    expect(compose.services['recipes']?.command).toContain('--listen-metrics-url=http://0.0.0.0:2383');
    expect(config.rule_files).toEqual(RULE_FILES.map((path) => posix.basename(path)));
  });

  it('gives Grafana the address of Prometheus and the folder of the dashboard', () => {
    expect(parse(read('deploy/grafana/datasource.yml')).datasources[0].url).toBe('http://prometheus:9090');
    const { path } = parse(read('deploy/grafana/dashboards.yml')).providers[0].options;
    expect(mounts).toContainEqual(['./deploy/grafana/hexkeep.json', `${path}/hexkeep.json`, 'ro']);
  });
});

describe('Dockerfile', () => {
  it('has known instructions only', () => {
    const known = /^(WORKDIR|COPY|RUN|ENV|USER|VOLUME|EXPOSE|STOPSIGNAL|HEALTHCHECK|ENTRYPOINT|CMD)$/;
    for (const { name } of image) expect(name).toMatch(known);
  });

  it('uses the release of Node.js that the package requires', () => {
    const [version] = /\d+/.exec(JSON.parse(read('package.json')).engines.node) ?? [];
    const bases = stagesOf(read('Dockerfile')).map(({ base }) => base);
    expect(new Set(bases.filter((base) => base.includes(':')))).toEqual(new Set([`node:${version}-slim`]));
  });

  it('copies only paths that exist and that .dockerignore allows', () => {
    const allowed = contextPaths();
    expect(allowed.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
    const copied = image
      .filter(({ name, rest }) => name === 'COPY' && !rest.startsWith('--from='))
      .flatMap(({ rest }) => rest.split(/\s+/).slice(0, -1))
      .filter((path) => path !== '.');
    expect(copied.length).toBeGreaterThan(1);
    for (const path of copied) expect(allowed).toContain(path);
    const built = (parse(read('tsconfig.build.json')) as { include: string[] }).include;
    for (const folder of built) expect(allowed).toContain(folder);
    const outside = built
      .flatMap((folder) => sourcesOf(folder))
      .flatMap((path) => importsOf(read(path)).map(({ specifier }) => ({ path, specifier })))
      .filter(({ specifier }) => specifier.startsWith('.'))
      .map(({ path, specifier }) => posix.join(posix.dirname(path), specifier))
      .filter((target) => !allowed.some((folder) => target.startsWith(`${folder}/`)));
    expect(outside).toEqual([]);
  });

  it('links kvd and kvctl, runs as a non-root user, and has no flags or ETCD_ variables that would hide a setting', () => {
    const { bin } = JSON.parse(read('package.json')) as { bin: Record<string, string> };
    const links = last.filter(({ name }) => name === 'RUN').map(({ rest }) => rest);
    for (const program of ['kvd', 'kvctl'])
      expect(links.join()).toContain(`ln -s /opt/hexkeep/${bin[program]} /usr/local/bin/${program}`);
    expect(links.join()).not.toContain('jepsen-lite');
    expect(JSON.parse(lastOf('ENTRYPOINT') ?? '')).toEqual(['kvd']);
    expect(lastOf('USER')).toBe('1000:1000');
    expect(lastOf('CMD')).toBeUndefined();
    expect(lastOf('ENV')).toBe(`${IMAGE_VOLUME}=${lastOf('VOLUME')}`);
  });

  it('keeps the target "etcd" and the default target apart', () => {
    expect(last.filter(({ rest }) => /etcd/i.test(rest))).toEqual([]);
    expect(instructionsOf('etcd').filter(({ name }) => /^(USER|VOLUME|HEALTHCHECK)$/.test(name))).toEqual([]);
  });
});

describe('deploy/hexkeep.service', () => {
  it('waits for the notification that a child process of kvd sends', () => {
    const lines = read('deploy/hexkeep.service').split('\n');
    expect(lines).toEqual(expect.arrayContaining(['Type=notify', 'NotifyAccess=all', 'TimeoutStartSec=infinity']));
  });

  it("never reaches systemd's default limit of five starts in ten seconds", () => {
    const [, pauseSeconds] = /^RestartSec=(\d+)$/m.exec(read('deploy/hexkeep.service')) ?? [];
    expect(5 * Number(pauseSeconds)).toBeGreaterThanOrEqual(10);
  });

  it('may be masked while the Debian package is upgraded', () => {
    const commands = 'getent() { :; }; systemctl() { [ "$1" = daemon-reload ]; }';
    const script = read('scripts/release/linux/postinst.sh').replace('/run/systemd/system', '/');
    const output = execFileSync('sh', ['-c', `${commands}\n${script}`, 'postinst', 'configure', '0.3.0']);
    expect(String(output)).toContain('the service was not restarted');
  });
});

describe('deploy/kvd.yml', () => {
  it('configures one member of a three-member cluster', async () => {
    const settings = parseConfigFile('deploy/kvd.yml', read('deploy/kvd.yml'));
    const config = toNodeConfig(await withInitialCluster(settings, () => false));
    expect(settings.get('join')?.split(',')).toHaveLength(3);
    expect(settings.get('bootstrap-expect')).toBe('3');
    expect(config.autoCompaction).toEqual({ mode: 'periodic', retentionMs: 3_600_000 });
    expect(config.compactsBeforeQuota).toBe(true);
  });
});
