import { expect, it } from 'vitest';
import { processorShare } from './cpu-quota.js';

const ROOT = '/sys/fs/cgroup';
const V1 = '4:memory:/kvd\n1:cpu,cpuacct:/kvd\n0::/\n';

it.each<[string, number, Record<string, string>]>([
  ['no control groups', 1, {}],
  ['no limit', 1, { '/proc/self/cgroup': '0::/\n', [`${ROOT}//cpu.max`]: 'max 100000\n' }],
  ['a container', 0.25, { '/proc/self/cgroup': '0::/\n', [`${ROOT}//cpu.max`]: '25000 100000\n' }],
  ['more than one processor', 1, { '/proc/self/cgroup': '0::/\n', [`${ROOT}//cpu.max`]: '150000 100000\n' }],
  [
    'a service',
    0.5,
    { '/proc/self/cgroup': '0::/a/kvd.service\n', [`${ROOT}/a/kvd.service/cpu.max`]: '50000 100000\n' },
  ],
  [
    'version 1',
    0.2,
    {
      '/proc/self/cgroup': V1,
      [`${ROOT}/cpu/kvd/cpu.cfs_quota_us`]: '2000\n',
      [`${ROOT}/cpu/kvd/cpu.cfs_period_us`]: '10000\n',
    },
  ],
  [
    'version 1 without a limit',
    1,
    {
      '/proc/self/cgroup': V1,
      [`${ROOT}/cpu/kvd/cpu.cfs_quota_us`]: '-1\n',
      [`${ROOT}/cpu/kvd/cpu.cfs_period_us`]: '100000\n',
    },
  ],
])('reads the CPU quota: %s', (_, share, files) => {
  const read = (path: string): string => {
    const text = files[path];
    if (text === undefined) throw new Error(`ENOENT: ${path}`);
    return text;
  };
  expect(processorShare(read)).toBe(share);
});
