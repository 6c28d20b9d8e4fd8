// Only the rows of src/server/method-table.ts may tell RPCs apart.

import { RPCS } from '../../proto/gen/rpcs.js';
import { importsOf, scan } from './scan.js';

const TABLE = ['src/server/method-table.ts', 'src/server/method-info.ts'];
/** These name the RPCs that they call. */
const CALLERS = ['src/client/', 'src/remote-cluster/', 'src/net/peer/link.ts'];
/** These attach handlers to descriptors. */
const SERVICES = ['src/server/services/', 'src/server/pipeline.ts'];

/** Such as `KV/Range`. */
const NAMES = Object.values(RPCS).map(({ path }) => path.slice(path.lastIndexOf('.') + 1));
const PACKAGE = /etcdserverpb|v3lockpb|v3electionpb|\/(?:hexkeep|grpc)\.(?!js\b)|hexkeep\.(?:\w+\.)?v\d/;

const PATH = String.raw`\b(?:method|descriptor|info|rpc)\.path`;
const DESCRIPTOR = String.raw`\b[A-Z]\w*Service\.\w+`;
const SELECTIONS = new RegExp(
  [
    String.raw`${DESCRIPTOR}\.path\b`,
    String.raw`(?:[=!]==|\bcase)\s*(?:${DESCRIPTOR}|${PATH})`,
    String.raw`(?:${DESCRIPTOR}|${PATH})\s*[=!]==`,
    String.raw`${PATH}\.(?:startsWith|endsWith|includes|match)\(`,
    String.raw`(?:\.test|\.includes|\.has|\bswitch )\(${PATH}\)`,
  ].join('|'),
  'g',
);

/** Reports where a file of src/ names an RPC or selects behaviour by one, as `path:line: what`. */
export function checkRpcPaths(path: string, text: string): string[] {
  const isIn = (places: readonly string[]): boolean => places.some((place) => path.startsWith(place));
  const { code, literals } = scan(text);
  const imports = importsOf(text);
  const lineAt = (offset: number): number => text.slice(0, offset).split('\n').length;
  const found: string[] = [];
  const report = (line: number, what: string): void => void found.push(`${path}:${line}: ${what}`);
  for (const literal of literals) {
    const plain = literal.text.replaceAll('\\', '');
    if (PACKAGE.test(plain) || NAMES.some((name) => plain.includes(name)))
      report(lineAt(literal.start), 'spells out an RPC path: use a trait, or a generated descriptor to call it');
  }
  if (isIn(TABLE) || isIn(CALLERS)) return found;
  for (const { index } of code.matchAll(SELECTIONS))
    report(lineAt(index), `selects by RPC: add a trait to ${TABLE[0]}`);
  for (const { specifier, names, line } of imports) {
    const hasDescriptors = specifier.includes('/proto/gen/') && names.some((name) => /Service$|^RPCS$/.test(name));
    if (hasDescriptors && !isIn(SERVICES)) report(line, `imports RPC descriptors: add a trait to ${TABLE[0]}`);
  }
  return found;
}
