import { describe, expect, it } from 'vitest';
import type { Json } from '../history/types.js';
import { fixture } from './fixture.js';
import { duration, plain, ratio } from './format.js';
import { BARS_MAX, renderReport } from './html.js';
import { escapeHtml } from './markup.js';
import type { RunResult } from './types.js';

const broken = fixture({ broken: true });
const occurrences = (text: string, part: string | RegExp): number => text.split(part).length - 1;

/** Tags that are misnested or never closed. */
function unbalanced(page: string): string[] {
  const empty = new Set(['meta', 'link']);
  const wrong: string[] = [];
  const open: string[] = [];
  for (const [, slash, name = '', rest] of page
    .replace(/<style>[\s\S]*?<\/style>/, '')
    .matchAll(/<(\/?)([a-z0-9]+)([^>]*)>/gi)) {
    if (slash === '/') {
      const last = open.pop();
      if (last !== name) wrong.push(`</${name}> closes <${last}>`);
    } else if (!empty.has(name) && rest?.endsWith('/') === false) open.push(name);
  }
  return [...wrong, ...open.map((name) => `<${name}> stays open`)];
}

describe('numbers', () => {
  it.each([
    [0.4, '0.4 ms'],
    [12.34, '12 ms'],
    [3_250, '3.25 s'],
    [125_000, '2 min 5 s'],
    [3_840_000, '1 h 4 min'],
    [Number.POSITIVE_INFINITY, 'forever'],
  ])('%d ms is %s', (ms, text) => expect(duration(ms)).toBe(text));

  it('are formatted readably', () => {
    expect([0.314, 24.39, 1234.5].map(ratio)).toEqual(['0.31', '24.4', '1,235']);
    expect(plain({ a: null, b: [[1], 'x'] })).toBe('a nothing, b [[1] x]');
  });
});

describe('report', () => {
  it('says what was run, how to run it again, and draws everything', () => {
    const run = fixture();
    const page = renderReport(run);
    for (const fact of ['seed 4: valid', '24.4 times as fast as real time', 'npx jepsen-lite replay 4'])
      expect(page).toContain(fact);
    expect(page).not.toMatch(/<article|Failures|class="\w+ hit" width/);
    expect(occurrences(page, /class="(?:ok|fail|info)" width/)).toBe(600);
    expect(occurrences(page, 'class="fault"')).toBe(run.faults.length);
    for (const { role } of run.nodeChanges) expect(page).toContain(`class="${role}"`);
    expect(page).toContain('p50 7 ms, p99 7 ms');
    expect(unbalanced(page)).toEqual([]);
  });

  it('shows each anomaly with its operations', () => {
    const page = renderReport(broken);
    expect(occurrences(page, '<article>')).toBe(2);
    expect(page).toContain('members differ at revision 512');
    expect(page).toContain('<td>read [r1 nothing] → [r0 1]</td>');
    expect(page).toContain('<td>write [r0 2] (info: no response)</td>');
    expect(occurrences(page, /class="(?:ok|info) hit" width/)).toBe(6);
    expect(unbalanced(page)).toEqual([]);
  });

  it('escapes all data of a run, and loads no external resources', () => {
    const hostile = `</style></title><script>alert(1)</script><img src=x onerror="alert('2')">"'`;
    const known = /^(ok|fail|info|invoke|sim|n\d|leader|follower|candidate|down|frozen|unknown)$/;
    const taint = (value: unknown): unknown => {
      if (typeof value === 'string') return known.test(value) ? value : `${value}${hostile}`;
      if (Array.isArray(value)) return value.map(taint);
      if (typeof value !== 'object' || value === null) return value;
      return Object.fromEntries(Object.entries(value).map(([key, v]) => [key, taint(v)]));
    };
    const page = renderReport(taint(broken) as RunResult);
    expect(page).not.toMatch(/<script|<img|onerror="|https?:|@import|url\(/);
    expect(page).toContain(escapeHtml(hostile));
    expect(page).toContain(`default-src 'none'`);
    expect(unbalanced(page)).toEqual([]);
  });

  it('stays small for a long run, but draws the operations involved in anomalies', () => {
    const page = renderReport(fixture({ broken: true, operations: 20_000 }));
    expect(page.length).toBeLessThan(2_000_000);
    const bars = occurrences(page, /class="(?:ok|info)(?: hit)?" width/);
    expect(Math.abs(bars - BARS_MAX)).toBeLessThan(10);
    expect(occurrences(page, /class="(?:ok|info) hit" width/)).toBe(6);
  });

  it('handles values of every shape, and a run that never started', () => {
    const values: Json[] = [null, 7, 'x', [], {}, [[]], [null], ['k', [1, 2]], { a: [1, { b: null }] }];
    const history = values.flatMap((value, i) => {
      const event = { process: i, f: 'read', value, timeNs: i };
      return [
        { ...event, index: 2 * i, type: 'invoke' as const },
        { ...event, index: 2 * i + 1, type: 'ok' as const },
      ];
    });
    const verdicts = broken.workloads[1]?.verdicts ?? [];
    const odd = renderReport({ ...broken, workloads: [{ name: 'w', history, verdicts }] });
    const nothing = renderReport({ ...broken, workloads: [], faults: [], nodeChanges: [], nodes: [], runMs: 0 });
    for (const page of [odd, nothing]) expect(page).not.toMatch(/NaN|undefined|Infinity|\[object/);
  });

  it('is identical after a JSON round trip of the run', () => {
    const faults = [{ kind: 'isolate', startMs: 10, endMs: Number.POSITIVE_INFINITY, what: 'forever' }];
    const run = { ...broken, faults };
    expect(renderReport(JSON.parse(JSON.stringify(run)) as RunResult)).toBe(renderReport(run));
  });
});
