import { expect, it } from 'vitest';
import { costs, type Slice } from './cost.js';
import { countDescriptors } from './resources.js';
import { type Figures, Trends } from './trends.js';

function violations(figuresAt: (minute: number) => Figures): readonly string[] {
  const trends = new Trends();
  for (let minute = 1; minute <= 120; minute++) trends.add(minute * 60_000, figuresAt(minute));
  return trends.judge().violations;
}

const USUAL: Slice = { requests: 10, cpuUs: { n1: 4_000, n2: 2_000 }, ioBytes: 40_000, referenceUs: 100 };
const DEARER: Slice = { ...USUAL, cpuUs: { n1: 8_000, n2: 4_000 } };

/** The slices of the second half replace the usual ones. */
const later = (...slices: Slice[]): readonly string[] =>
  violations((minute) => {
    const now = minute > 60 ? slices : [USUAL];
    return costs({ write: now, get: [USUAL], list: now }, ['n1', 'n2'], 'n1');
  });

it('finds requests that need more CPU time than at the start', () => {
  expect(later(DEARER)).toEqual([
    'write CPU (relative) grows: its quarters have 6, 6, 12, 12; the bound is 9',
    'list CPU (relative) grows: its quarters have 4, 4, 8, 8; the bound is 6',
  ]);
});

it('finds them on a machine that has become faster', () => {
  expect(later({ ...USUAL, referenceUs: 50 })).toHaveLength(2);
});

it('accepts a machine that has become slower, and background work in a few slices', () => {
  expect(later({ ...DEARER, referenceUs: 200 })).toEqual([]);
  expect(later(USUAL, { ...DEARER, ioBytes: 1e9 }, USUAL)).toEqual([]);
});

it('finds requests that need more I/O', () => {
  expect(later({ ...USUAL, ioBytes: 70_000 })).toContain(
    'write I/O (bytes) grows: its quarters have 4,000, 4,000, 7,000, 7,000; the bound is 6,000',
  );
});

it('finds growth that a slow start would hide', () => {
  const get = (minute: number): number => (minute <= 30 ? 200 : minute);
  expect(violations((minute) => ({ 'CPU (relative)': { get: get(minute) } }))).toHaveLength(1);
});

it('finds a descriptor that leaks every ten minutes', () => {
  expect(violations((minute) => ({ 'other descriptors': { n1: 30 + Math.ceil(minute / 10), n2: 30 } }))).toEqual([
    'n1 other descriptors grows: its quarters have 32, 35, 38, 41; the bound is 40',
  ]);
});

it.each([
  ['/n1/state/000012.ldb', 1, { replaced: 0, other: 0 }],
  ['/n1/state/000012.ldb', 5, { replaced: 0, other: 2 }],
  ['/n1/state/segments/1-0-7', 2, { replaced: 0, other: 1 }],
  ['/n1/log/000016.segment', 3, { replaced: 0, other: 1 }],
  ['/n1/state/000012.ldb (deleted)', 2, { replaced: 2, other: 0 }],
  ['/n1/state/000013.log (deleted)', 2, { replaced: 0, other: 2 }],
  ['/n1.log', 2, { replaced: 0, other: 2 }],
  ['socket:[7]', 1, { replaced: 0, other: 1 }],
])('counts %s, which is open %i times, as %o', (path, length, counts) => {
  const paths = ['/n1/state/LOCK', ...Array.from({ length }, () => path)];
  expect(countDescriptors(paths, '/n1')).toEqual(counts);
});

it('finds a data file that is opened again every ten minutes, among tables whose number varies', () => {
  const figuresAt = (minute: number): Figures => {
    const tables = Array.from({ length: 20 + (minute % 15) }, (_, number) => `/n1/state/${number}.ldb`);
    const leaked = Array.from({ length: 2 + Math.ceil(minute / 10) }, () => '/n1/state/MANIFEST-000002');
    return { 'other descriptors': { n1: countDescriptors([...tables, ...leaked, ...tables, ...tables], '/n1').other } };
  };
  expect(violations(figuresAt)).toEqual(['n1 other descriptors grows: its quarters have 2, 5, 8, 11; the bound is 10']);
});

it('accepts as many replaced tables as may wait for verification, and no more', () => {
  expect(violations((minute) => ({ 'replaced tables': minute > 90 ? { n1: 32, n2: 33 } : { n1: 0, n2: 0 } }))).toEqual([
    'n2 replaced tables grows: its quarters have 0, 0, 0, 33; the bound is 32',
  ]);
});

it('finds steady growth of memory', () => {
  expect(violations((minute) => ({ 'memory (MiB)': { n1: 100 + minute } }))).toEqual([
    'n1 memory (MiB) grows: its quarters have 116, 146, 176, 206; the bound is 193',
  ]);
});

it('finds a data file that is left behind in each round, but accepts the peaks after key moves', () => {
  expect(violations((minute) => ({ 'data files': { n1: 400 + minute } }))).toEqual([
    'n1 data files grows: its quarters have 415, 445, 475, 505; the bound is 491',
  ]);
  expect(violations((minute) => ({ 'data files': { n1: minute > 90 && minute % 3 > 0 ? 210 : 185 } }))).toEqual([]);
});

it('finds steady growth of disk use, but accepts the peaks after key moves', () => {
  expect(violations((minute) => ({ 'disk (MiB)': { n1: 100 + minute } }))).toEqual([
    'n1 disk (MiB) grows: its quarters have 115, 145, 175, 205; the bound is 192',
  ]);
  expect(violations((minute) => ({ 'disk (MiB)': { n1: minute > 90 && minute % 3 > 0 ? 250 : 160 } }))).toEqual([]);
});
