import { expect, it } from 'vitest';
import { cgroupLimitBytes } from './process-memory.js';

const V1 = '4:memory:/task/kvd\n0::/\n';
const V1_UNLIMITED = '9223372036854771712';
const SERVICE = '0::/a.slice/kvd.service\n';

it.each<[string, string, Record<string, string>, number]>([
  ['no control groups', '', {}, Infinity],
  ['no limit', '0::/\n', { 'memory.max': 'max', 'memory.high': 'max' }, Infinity],
  ['a container', '0::/\n', { 'memory.max': '300', 'memory.high': 'max' }, 300],
  ['MemoryHigh', SERVICE, { 'a.slice/kvd.service/memory.max': '300', 'a.slice/kvd.service/memory.high': '200' }, 200],
  ['the slice of a service', SERVICE, { 'a.slice/kvd.service/memory.max': 'max', 'a.slice/memory.max': '300' }, 300],
  [
    'version 1 with a reservation',
    V1,
    { 'memory/task/kvd/memory.limit_in_bytes': '300', 'memory/task/kvd/memory.soft_limit_in_bytes': '100' },
    300,
  ],
  [
    'version 1 in a container whose task has the limit',
    V1,
    { 'memory/memory.limit_in_bytes': V1_UNLIMITED, 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 300' },
    300,
  ],
])('reads the memory limit: %s', (_, groups, files, bytes) => {
  const read = (path: string): string => {
    const text = path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')];
    if (text === undefined) throw new Error(`ENOENT: ${path}`);
    return `${text}\n`;
  };
  expect(cgroupLimitBytes(read)).toBe(bytes);
});
