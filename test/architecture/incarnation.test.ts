// The incarnation ID identifies a bootstrap. What a cluster may do follows from its version (src/features.ts).

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { scan } from './scan.js';

/** The code that stores, exchanges or matches the identities of clusters. */
const IDENTITY_CODE = [
  'src/backup/standby/copier.ts',
  'src/backup/standby/counterparts.ts',
  'src/client/connection/cluster-binding.ts',
  'src/membership/automatic/candidate.ts',
  'src/membership/automatic/channel.ts',
  'src/multiraft/transport/admission.ts',
  'src/multiraft/transport/lineage.ts',
  'src/multiraft/transport/old-peers.ts',
  'src/mvcc/tables/member-table.ts',
  'src/server/incarnation-check.ts',
];

const NAME = String.raw`\w*[iI]ncarnation(?:Id)?\b`;
const PATH = String.raw`(?:[\w#]+\??\.)*`;
/** Leases have incarnations too, but those are numbers, which are never compared with `0n`. */
const COMPARISONS = [
  String.raw`${NAME}(?: \?\? 0n\))?\s*(?:[!=]==?|[<>]=?)\s*0n`,
  String.raw`\b0n\s*(?:[!=]==?|[<>]=?)\s*${PATH}${NAME}`,
  String.raw`(?:Boolean\(|if \(|!)${PATH}(?:memberTable|members|lineage)\??\.incarnation\b(?!\s*[!=]==)`,
].map((pattern) => new RegExp(pattern));

const comparesIncarnation = (text: string): boolean => COMPARISONS.some((one) => one.test(scan(text).code));

it.each([
  ['const ok = store.memberTable.incarnation !== 0n;', true],
  ['if (incarnation === 0n) wait();', true],
  ['const ok = 0n < table.incarnationId;', true],
  ['const ok = (lineage?.incarnation ?? 0n) > 0n;', true],
  ['const ok = Boolean(this.identity.lineage?.incarnation);', true],
  ['if (!system.store.memberTable.incarnation) wait();', true],
  ['const id = lineage?.incarnation ?? 0n; // incarnation !== 0n', false],
  ['const isSame = lease.incarnation === incarnation;', false],
])('the rule about incarnations judges `%s` as %s', (code, expected) => {
  expect(comparesIncarnation(code)).toBe(expected);
});

it('only identity code asks whether a cluster has an incarnation', () => {
  const sources = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .map((path) => `src/${path.split(sep).join('/')}`);
  const found = sources.filter((path) => {
    const text = readFileSync(join(ROOT, path), 'utf8');
    return text.includes('ncarnation') && comparesIncarnation(text);
  });
  expect(found.sort()).toEqual(IDENTITY_CODE);
});
