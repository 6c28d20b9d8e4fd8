// Formats the results of one `npm run verify` as Markdown.

const number = (value) => Math.round(value).toLocaleString('en-US');
const sum = (values) => values.reduce((total, value) => total + value, 0);
const sumOfCounts = (counts) => sum(Object.values(counts));

/** The table row of one part, summed over its batches. */
function rowOf(part, batches) {
  const total = (count) => sum(batches.map((batch) => count(batch) ?? 0));
  const minutes = total((batch) => batch.minutes);
  const simulatedHours = total((batch) => batch.simulatedMs) / 3.6e6;
  const simulated = simulatedHours > 0 ? `${simulatedHours.toFixed(1)} h simulated` : '–';
  return [
    part,
    number(total((batch) => batch.seeds)),
    minutes > 0 ? `${number(minutes)} min real` : simulated,
    number(total((batch) => sum(Object.values(batch.operations).map(sumOfCounts)))),
    number(total((batch) => sumOfCounts(batch.faults))),
    number(total((batch) => batch.failed)),
  ];
}

/**
 * `batches` maps the name of each part to the `--json` outputs of its jepsen-lite commands. `notes` are paragraphs that
 * follow the table.
 */
export function summary(batches, notes) {
  const head = ['part', 'seeds', 'duration', 'operations', 'faults', 'seeds with anomalies'];
  const rows = [...batches].map(([part, results]) => rowOf(part, results));
  const table = [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n');
  return `${[...(rows.length === 0 ? [] : [table]), ...notes].join('\n\n')}\n`;
}
