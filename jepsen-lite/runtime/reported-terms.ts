// Checks that the term in a member's response headers never falls, also across restarts (C6). Patroni rejects a
// response with a lower term than one that it has seen.

import type { ResponseHeader } from '../../proto/gen/rpc.js';

/** Takes the header of each response of one call. Returns a description if its term is too low. */
export type TermCheck = (header: ResponseHeader | undefined) => string | undefined;

/** The responses of one machine. A call is compared only with responses that were sent before it began. */
export class ReportedTerms {
  /** The response with the highest term. */
  #highest: { readonly header: ResponseHeader; readonly path: string } | undefined;

  /** Call it when the member's data is replaced, which holds its term. */
  forget(): void {
    this.#highest = undefined;
  }

  begin(path: string): TermCheck {
    let before = this.#highest;
    return (header) => {
      if (header === undefined) return undefined;
      const earlier = before;
      before = { header, path };
      if (!isBelow(header, this.#highest?.header)) this.#highest = before;
      if (!isBelow(header, earlier?.header)) return undefined;
      return `term-falls: ${path} has term ${header.raftTerm} after ${earlier?.header.raftTerm} in ${earlier?.path}`;
    };
  }
}

const isBelow = (header: ResponseHeader, other: ResponseHeader | undefined): boolean =>
  header.clusterId === other?.clusterId && header.memberId === other.memberId && header.raftTerm < other.raftTerm;
