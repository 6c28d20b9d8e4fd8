import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { hideShellSettings, hideShellSettingsExceptForDownloads } from '../support/harness/shell-settings.js';

/** Nothing connects to it. */
const PROXY = 'http://127.0.0.1:1';
const OWN = { PATH: '/bin', HEXKEEP_SEEDS: '7', GIT_CONFIG_COUNT: '1' };
const FIXED = { LANG: 'C.UTF-8', TZ: 'UTC', NODE_ENV: 'test' };
const DOWNLOADS = { https_proxy: PROXY, HTTP_PROXY: PROXY, NODE_EXTRA_CA_CERTS: 'company.pem' };
const SHELL = {
  ...OWN,
  ...DOWNLOADS,
  NO_PROXY: '.company.test,localhost',
  grpc_proxy: PROXY,
  NODE_USE_ENV_PROXY: '1',
  ETCD_NAME: 'mine',
  ETCDCTL_USER: 'me',
  KVCTL_WRITE_OUT: 'json',
  FORCE_COLOR: '1',
  NODE_TLS_REJECT_UNAUTHORIZED: '0',
  GIT_DIR: '.git',
  LC_ALL: 'tr_TR.UTF-8',
  TZ: 'Asia/Kathmandu',
};

it("the tests keep only their own settings and the machine's", () => {
  const env = { ...SHELL };
  hideShellSettings(env);
  expect(env).toEqual({ ...OWN, ...FIXED });
});

it('the suites keep a proxy for downloads, and reach their own servers directly', () => {
  const env = { ...SHELL };
  hideShellSettingsExceptForDownloads(env);
  const direct = '.company.test,localhost,127.0.0.1,127.0.0.0/8,::1';
  const exceptions = { no_proxy: direct, NO_PROXY: direct, no_grpc_proxy: `0.0.0.0/0,${direct}` };
  expect(env).toEqual({ ...OWN, ...FIXED, ...DOWNLOADS, ...exceptions });
});

it('the suites get no proxy settings on a machine without a proxy', () => {
  const env = { ...OWN };
  hideShellSettingsExceptForDownloads(env);
  expect(env).toEqual({ ...OWN, ...FIXED });
});

it('this process has started without the settings', () => {
  expect(process.env).toMatchObject(FIXED);
  expect(Object.keys(process.env).filter((name) => /_proxy$|^(ETCD|KVCTL)|_COLOR$/i.test(name))).toEqual([]);
});

it('also if the shell has them', () => {
  const vitest = join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
  const args = [vitest, 'run', '--no-cache', 'test/runner/shell-settings.test.ts', '-t', 'this process'];
  const env = { ...SHELL, PATH: process.env['PATH'], TMPDIR: process.env['TMPDIR'], NODE_EXTRA_CA_CERTS: undefined };
  expect(execFileSync(process.execPath, args, { cwd: ROOT, env, encoding: 'utf8', stdio: 'pipe' })).toContain(
    '1 passed',
  );
});
