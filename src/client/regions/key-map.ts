// Decides which region's cluster may serve a request, from the prefixes of its keys. Pure.

import { KVService, type RangeRequestInit, type RequestOpInit, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { regionalErrors } from '../../errors/regional-client.js';
import { nameOf, prefixEnd, toBytes } from '../base/bytes.js';
import type { RegionalOptions } from './options.js';

/** The keys in which links record what they have mirrored. */
export const LINK_PREFIX = '.regions/';

/** A key or range that a request uses. */
export interface Access extends Pick<RangeRequestInit, 'key' | 'rangeEnd'> {
  readonly writes?: boolean;
}

interface Rule {
  readonly prefix: string;
  /** The range of the prefix, with one character for each byte. */
  readonly from: string;
  readonly to: string;
  /** The only region that may write the keys. Undefined: every region writes its own. */
  readonly home: string | undefined;
  readonly isMirrored: boolean;
}

function ruleOf(prefix: string, home: string | undefined, isMirrored = false): Rule {
  if (prefix === '') throw new TypeError('a prefix is empty: give each region prefixes of its own, such as "vienna/"');
  return { prefix, from: nameOf(toBytes(prefix, 'prefix')), to: nameOf(prefixEnd(prefix)), home, isMirrored };
}

const reasonOf = ({ prefix, home, isMirrored }: Rule): string =>
  `${JSON.stringify(prefix)} is ${isMirrored ? `read-only outside ${home}` : `in ${home}`}`;

function accessesOfOp({
  requestRange,
  requestPut,
  requestDeleteRange,
  requestAdd,
  requestTxn,
}: RequestOpInit): Access[] {
  const written = [requestPut, requestDeleteRange, requestAdd].flatMap((one) => (one ? { ...one, writes: true } : []));
  return [...written, ...(requestRange ? [requestRange] : []), ...(requestTxn ? accessesOfTxn(requestTxn) : [])];
}

const accessesOfTxn = ({ compare = [], success = [], failure = [] }: TxnRequestInit): Access[] => [
  ...compare,
  ...[...success, ...failure].flatMap(accessesOfOp),
];

/** The keys of a request of the KV service. Requests of other methods have none. */
export function accessesOf(path: string, request: unknown): Access[] {
  if (path === KVService.txn.path) return accessesOfTxn(request as TxnRequestInit);
  if (path === KVService.range.path) return [request as Access];
  const writes = path === KVService.put.path || path === KVService.deleteRange.path;
  return writes ? [{ ...(request as Access), writes }] : [];
}

export class KeyMap {
  /** Invariant: no prefix starts with another. */
  readonly #rules: readonly Rule[];
  readonly #local: string;

  /** Throws TypeError if prefixes overlap. */
  constructor({ local, regions, mirrored = {}, counters = [] }: RegionalOptions) {
    this.#local = local;
    this.#rules = [
      ruleOf(LINK_PREFIX, undefined),
      ...Object.entries(regions).flatMap(([name, { prefixes }]) => prefixes.map((prefix) => ruleOf(prefix, name))),
      ...Object.entries(mirrored).map(([prefix, home]) => ruleOf(prefix, home, true)),
      ...counters.map((name) => ruleOf(`${name}/`, undefined)),
    ];
    for (const rule of this.#rules) {
      const outer = this.#rules.find((other) => other !== rule && rule.from.startsWith(other.from));
      if (outer !== undefined)
        throw new TypeError(`the prefixes ${JSON.stringify(outer.prefix)} and ${JSON.stringify(rule.prefix)} overlap`);
    }
  }

  /** The region for a request: the local one, unless a key needs another. Throws RpcError if none can serve it. */
  route(accesses: readonly Access[]): string {
    if (accesses.length === 0) throw regionalErrors.withoutKeys();
    return this.#bindingRule(accesses)?.home ?? this.#local;
  }

  /** Throws RpcError unless `region` can serve the request. */
  check(region: string, accesses: readonly Access[]): void {
    const rule = this.#bindingRule(accesses);
    if (rule !== undefined && rule.home !== region) throw regionalErrors.wrongRegion(region, reasonOf(rule));
  }

  /** A rule that binds the request to one region, if there is any. */
  #bindingRule(accesses: readonly Access[]): Rule | undefined {
    let binding: Rule | undefined;
    for (const access of accesses) {
      for (const rule of this.#rulesOf(access)) {
        if (rule.home === undefined || (rule.isMirrored && access.writes !== true)) continue;
        binding ??= rule;
        if (binding.home !== rule.home) throw regionalErrors.spansRegions(reasonOf(binding), reasonOf(rule));
      }
    }
    return binding;
  }

  #rulesOf({ key = Buffer.of(), rangeEnd = Buffer.of() }: Access): Rule[] {
    const start = nameOf(key);
    const end = rangeEnd.length === 0 ? `${start}\0` : nameOf(rangeEnd);
    const rules = this.#rules.filter(({ from, to }) => start < to && (end === '\0' || from < end));
    if (rules.length === 0) throw regionalErrors.noRegion(Buffer.from(key).toString());
    return rules;
  }
}
