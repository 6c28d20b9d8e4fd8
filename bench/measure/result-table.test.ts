import { describe, expect, it } from 'vitest';
import { plan } from '../load/connection-plan.js';
import { rows, rowsNamed } from '../rows/all-rows.js';
import { formatTable, OTHER_BUILD } from './result-table.js';

describe('the load', () => {
  it.each([1, 2, 3, 64, 100, 1000])('distributes exactly %d callers over the connections', (callers) => {
    const parts = plan(['a', 'b', 'c'], callers);
    expect(parts.reduce((sum, p) => sum + p.inFlight, 0)).toBe(callers);
    expect(parts.every((p) => p.inFlight > 0)).toBe(true);
    if (callers >= 3) expect(new Set(parts.map((p) => p.endpoint)).size).toBe(3);
  });
});

describe('rows', () => {
  it('are found by name, and an unknown name lists the valid ones', () => {
    expect(rowsNamed('get64,put1').map((r) => r.name)).toEqual(['get64', 'put1']);
    expect(() => rowsNamed('put2')).toThrow(/no row "put2": choose from put1, put64/);
  });

  it('have unique names', () => {
    const names = rows.map((r) => r.name);
    expect(new Set(names).size).toBe(names.length);
  });
});

describe('the table', () => {
  const measured = (perSecond: number | undefined, cpuUs: number | undefined, otherCores = 0) => ({
    perSecond,
    p50Ms: 2,
    p99Ms: 4,
    cpuUs,
    generatorUs: cpuUs && 5,
    otherCores,
  });

  it('shows medians, compares Hexkeep with etcd and marks noisy rows', () => {
    const results = new Map([
      ['hexkeep', [measured(100, 10), measured(300, 30), measured(200, 20, 0.5)]],
      ['etcd', [measured(100, 40)]],
    ] as const);
    const lines = formatTable([{ title: 'put', results }])
      .split('\n')
      .slice(2);
    expect(lines).toEqual([
      '| put | hexkeep (noisy: 0.5 cores) | 200 | 2.00 | 4.00 | 20.0 | 5.00 | 2.00× ops, 0.50× CPU |',
      '| put | etcd | 100 | 2.00 | 4.00 | 40.0 | 5.00 |  |',
    ]);
  });

  it('compares with the other build when etcd is not measured', () => {
    const results = new Map([
      ['hexkeep, 1 partition', [measured(150, 10)]],
      [OTHER_BUILD, [measured(100, 20)]],
    ]);
    const [head, , ours, other] = formatTable([{ title: 'put', results }]).split('\n');
    expect(head).toContain('| hexkeep : the other build |');
    expect([ours, other]).toEqual([
      '| put | hexkeep, 1 partition | 150 | 2.00 | 4.00 | 10.0 | 5.00 | 1.50× ops, 0.50× CPU |',
      '| put | the other build | 100 | 2.00 | 4.00 | 20.0 | 5.00 |  |',
    ]);
  });

  it('compares latencies for rows without throughput', () => {
    const results = new Map([
      ['hexkeep', [measured(undefined, undefined)]],
      ['etcd', [{ ...measured(undefined, undefined), p50Ms: 8 }]],
    ] as const);
    expect(formatTable([{ title: 'gap', results }])).toContain(
      '| gap | hexkeep | – | 2.00 | 4.00 | – | – | 4.00× sooner |',
    );
  });
});
