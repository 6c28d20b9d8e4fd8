// Resolves the argument that identifies a member: its ID in hexadecimal, or its name.

import { ClusterService } from '../../../proto/gen/rpc.js';
import type { Context } from '../context.js';
import { refuse } from '../exit.js';
import { fromUtf8 } from '../text.js';
import { hex16, quote } from './go-format.js';

const HEX_ID = /^0*[0-9a-f]{1,16}$/i;
/** IDs are random 64-bit numbers, printed without leading zeros. An argument this long is an ID and needs no lookup. */
const FULL_ID_DIGITS_MIN = 14;

/**
 * A short name such as `db1` is valid hexadecimal too, so both readings are tried. An ID that matches no member is returned,
 * and the server rejects it. `argument` is a byte string. Throws ExitError for an unknown name or an ambiguous argument.
 */
export async function resolveMemberId(context: Pick<Context, 'ask'>, argument: string): Promise<bigint> {
  const id = HEX_ID.test(argument) ? BigInt(`0x${argument}`) : undefined;
  if (id !== undefined && argument.length >= FULL_ID_DIGITS_MIN) return id;
  const { members } = await context.ask(ClusterService.memberList, {}, 'read');
  // A member that has not started has an empty name, which must not match an empty argument.
  const matches = members.filter(({ ID, name }) => ID === id || (name !== '' && fromUtf8(name) === argument));
  if (matches.length > 1) {
    const choices = matches.map(({ ID, peerURLs }) => `${hex16(ID)} (${fromUtf8(peerURLs.join(','))})`);
    refuse(`${quote(argument)} matches ${matches.length} members; use one of these IDs: ${choices.join(', ')}`);
  }
  const known = members.map(({ ID, name }) => (name === '' ? ID.toString(16) : quote(fromUtf8(name))));
  return (
    matches[0]?.ID ?? id ?? refuse(`no member has the name or ID ${quote(argument)}; members: ${known.join(', ')}`)
  );
}
