// Renders a run as a self-contained HTML file without scripts.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { count, duration, moment, plain, shorten } from './format.js';
import { html, Markup, type Part } from './markup.js';
import { STYLE } from './style.js';
import type { NodeChange, RunResult, WorkloadResult } from './types.js';
import {
  anomalyCount,
  OUTCOMES,
  type Overall,
  outcomes,
  outcomeText,
  overall,
  speed,
  statsText,
  verdictOf,
} from './verdict.js';

/** Maximum number of operations drawn. More would be indistinguishable and slow to load. */
export const BARS_MAX = 3_000;
const LISTED_MAX = 200;
const VALUE_MAX = 300;
const ROW_PX = 16;

export function renderReport(result: RunResult): string {
  const run = { ...result, endMs: lengthOf(result) };
  const found = result.workloads.flatMap((workload) =>
    workload.verdicts.flatMap((v) => v.anomalies.map((anomaly) => ({ workload, checker: v.checker, anomaly }))),
  );
  const page = html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>${result.title}: ${overall(result)}</title>
<style>${new Markup(STYLE)}</style>
</head>
<body>
<h1>${result.title} ${badge(overall(result))}</h1>
<p>${speed(result)}; ${result.nodes.length} nodes; ${outcomeText(outcomes(result))}. Rerun: <code>${result.again}</code></p>
${result.failures.length > 0 && html`<h2>Cluster failures</h2><ul>${result.failures.map((f) => html`<li>${f}</li>`)}</ul>`}
<h2>Verdicts</h2>
${verdicts(result)}
${found.length > 0 && html`<h2>Anomalies</h2>`}
${found.map(
  ({ workload, checker, anomaly }) => html`<article>
<h3>${anomaly.name} <small>${workload.name}, ${checker}</small></h3>
<p>${anomaly.message}</p>
${operationTable(workload, anomaly.operations)}</article>`,
)}
<h2>Timeline</h2>
${timeline(run)}
<h2>Latency</h2>
${latencies(run)}
<h2>Faults</h2>
${table(
  ['kind', 'began', 'lasted', 'target'],
  result.faults.map((f) => {
    const end = endOf(f.endMs, run.endMs);
    return [f.kind, moment(f.startMs), end > f.startMs ? duration(end - f.startMs) : 'instant', f.what];
  }),
)}
</body>
</html>
`;
  return page.text;
}

interface Run extends RunResult {
  /** End of the time axis: the time of the last event drawn. */
  readonly endMs: number;
}

function lengthOf({ runMs, workloads, faults, nodeChanges }: RunResult): number {
  const ends = workloads.map(({ history }) => (history.at(-1)?.timeNs ?? 0) / 1e6);
  const bands = faults.map((f) => endOf(f.endMs, f.startMs));
  const last = [...ends, ...bands, nodeChanges.at(-1)?.atMs ?? 0].reduce((a, b) => Math.max(a, b), 0);
  return Math.max(1, last > 0 ? last : runMs);
}

/** An end time, or `otherwise` if there is none. A run that was saved as JSON has null in place of Infinity. */
const endOf = (ms: number | null, otherwise: number): number => (Number.isFinite(ms) ? Number(ms) : otherwise);

const badge = (verdict: Overall): Markup => html`<b class="${verdict}">${verdict}</b>`;

/** A table that can also be scrolled horizontally with the keyboard. */
const table = (head: readonly string[], rows: readonly (readonly Part[])[]): Markup =>
  html`<div class="scroll" tabindex="0" role="region" aria-label="${head.join(', ')}"><table><thead><tr>${head.map((name) => html`<th>${name}</th>`)}</tr></thead><tbody>${rows.map((row) => html`<tr>${row.map((cell) => html`<td>${cell}</td>`)}</tr>`)}</tbody></table></div>`;

function verdicts(result: RunResult): Markup {
  const rows = result.workloads.flatMap(({ name, verdicts }, i) =>
    verdicts.map((v) => {
      const found = v.valid === true ? 0 : anomalyCount(v);
      return [name, v.checker, badge(verdictOf(v)), count(found), outcomeText(outcomes(result, i)), statsText(v)];
    }),
  );
  return table(['workload', 'checker', 'verdict', 'anomalies', 'operations', 'checked'], rows);
}

/** Describes an operation, e.g. `read r1 → 5`. */
function describeOperation({ f, input, output, type, error }: Operation): string {
  const [request, response] = [plain(input), plain(output)];
  const end = type !== 'ok' ? ` (${type}: ${error ?? 'no response'})` : response === request ? '' : ` → ${response}`;
  return shorten(`${f} ${request}${end}`, VALUE_MAX);
}

function operationTable({ history }: WorkloadResult, indexes: readonly number[]): Markup | false {
  const named = new Set(indexes);
  const operations = pair(history).filter(({ index }) => named.has(index));
  const rows = operations
    .slice(0, LISTED_MAX)
    .map((o) => [o.index, o.process, describeOperation(o), moment(o.startNs / 1e6), moment(o.endNs / 1e6)]);
  const more = operations.length - rows.length;
  return (
    rows.length > 0 &&
    html`${table(['operation', 'process', 'details', 'began', 'ended'], rows)}${more > 0 && html`<p>and ${more} more</p>`}`
  );
}

// ---- timeline ----

const place = (startMs: number, endMs: number, { endMs: end }: Run): Markup => {
  const percent = (ms: number): number => Number(((100 * Math.min(ms, end)) / end).toFixed(3));
  return html`x="${percent(startMs)}%" width="${Math.max(0.1, Number((percent(endMs) - percent(startMs)).toFixed(3)))}%"`;
};

const row = (label: string, height: number, content: Part): Markup =>
  html`<div class="row"><span>${label}</span><svg height="${height}" role="img" aria-label="${label} over time">${content}</svg></div>`;

interface Bar {
  readonly startMs: number;
  readonly endMs: number;
  readonly kind: string;
  readonly title: string;
  readonly name?: string;
}

/** Draws a row of bars, stacking overlapping ones in lanes. */
function bars(label: string, all: readonly Bar[], run: Run): Markup {
  const freeFromMs: number[] = [];
  const drawn = all.map((bar) => {
    const free = freeFromMs.findIndex((ms) => ms <= bar.startMs);
    const lane = free < 0 ? freeFromMs.length : free;
    freeFromMs[lane] = bar.endMs;
    const at = place(bar.startMs, bar.endMs, run);
    const y = lane * ROW_PX;
    return html`<svg ${at} y="${y}" height="${ROW_PX - 2}"><title>${bar.title}</title><rect class="${bar.kind}" width="100%" height="100%"/>${bar.name !== undefined && html`<text x="3" y="11">${bar.name}</text>`}</svg>`;
  });
  return row(label, Math.max(1, freeFromMs.length) * ROW_PX, drawn);
}

function timeline(run: Run): Markup {
  const { faults, nodes, nodeChanges, workloads, endMs } = run;
  const shownFaults = faults.map(({ kind, what, startMs, endMs: end }): Bar => {
    return { startMs, endMs: endOf(end, endMs), kind: 'fault', title: `${kind}: ${what}`, name: kind };
  });
  const roles = nodes.map((node) => {
    const changes = nodeChanges.filter((change) => change.node === node);
    const lasting = changes.map((change, i) => ({ ...change, endMs: changes[i + 1]?.atMs ?? endMs }));
    return bars(node, lasting.filter((c) => c.endMs - c.atMs > endMs / 1_000).map(roleBar), run);
  });
  const all = workloads.reduce((sum, { history }) => sum + history.length / 2, 0);
  const shown = workloads.map((workload) => bars(workload.name, operationBars(workload, BARS_MAX / all, endMs), run));
  const legend = [...OUTCOMES, 'hit'].map((kind) => html`<span class="key ${kind}">${kind}</span> `);
  return html`<p>0 to ${duration(endMs)}. ${legend}(part of an anomaly)${all > BARS_MAX && `; about ${count(BARS_MAX)} of ${count(Math.round(all))} operations are drawn`}</p>
${faults.length > 0 && bars('faults', shownFaults, run)}${roles}${shown}`;
}

const roleBar = ({ atMs, role, term, node, endMs }: NodeChange & { readonly endMs: number }): Bar => ({
  startMs: atMs,
  endMs,
  kind: role,
  title: `${node}: ${role} of term ${term}, ${moment(atMs)} to ${moment(endMs)}`,
  name: role === 'down' ? role : `${role} T${term}`,
});

/** Bars for all operations involved in anomalies, and for the fraction `share` of the others. */
function operationBars({ history, verdicts }: WorkloadResult, share: number, endMs: number): Bar[] {
  const named = new Set(verdicts.flatMap((v) => v.anomalies.flatMap((a) => a.operations)));
  const isDrawn = (o: Operation, i: number): boolean =>
    named.has(o.index) || Math.floor(i * share) < Math.floor((i + 1) * share) || share >= 1;
  return pair(history)
    .filter(isDrawn)
    .map((o) => ({
      startMs: o.startNs / 1e6,
      endMs: endOf(o.endNs / 1e6, endMs),
      kind: named.has(o.index) ? `${o.type} hit` : o.type,
      title: `process ${o.process}: ${describeOperation(o)}\n${moment(o.startNs / 1e6)} to ${moment(o.endNs / 1e6)}`,
    }));
}

/** Decades on the latency axis, starting at 0.1 ms. */
const DECADES = 6;
const DECADE_PX = 28;

/** Plots latencies as dots on a logarithmic scale, labelled with p50, p99 and the maximum. */
function latencies(run: Run): Markup {
  const height = DECADES * DECADE_PX;
  const rows = run.workloads.map(({ name, history }) => {
    const completed = pair(history).filter((o) => o.endNs > o.startNs && Number.isFinite(o.endNs));
    const times = completed.map((o) => (o.endNs - o.startNs) / 1e6).sort((a, b) => a - b);
    const of = (share: number): string => duration(times[Math.ceil(share * times.length) - 1] ?? 0);
    const step = Math.ceil(completed.length / BARS_MAX);
    const dots = completed
      .filter((_, i) => i % step === 0)
      .map(({ startNs, endNs }) => {
        const y = height - (Math.log10((endNs - startNs) / 1e6) + 1) * DECADE_PX;
        return `M${Math.round(startNs / 1e3 / run.endMs)} ${Math.round(Math.min(height, Math.max(0, y)))}h0`;
      });
    const lines = Array.from({ length: DECADES }, (_, i) => {
      const y = height - i * DECADE_PX;
      return html`<line x2="100%" y1="${y}" y2="${y}"/><text y="${y - 2}">${duration(10 ** (i - 1))}</text>`;
    });
    const plot = html`${lines}<svg viewBox="0 0 1000 ${height}" preserveAspectRatio="none"><path d="${dots.join('')}"/></svg>`;
    return row(`${name}: p50 ${of(0.5)}, p99 ${of(0.99)}, longest ${of(1)}`, height, plot);
  });
  return html`${rows}`;
}
