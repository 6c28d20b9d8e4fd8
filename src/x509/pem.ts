// Reads PEM as editors and shells write it: with byte-order marks, CRLF, and text between the blocks.

import { decodeTextLeniently, markedEncoding, NOT_TEXT } from '../text-file.js';

export interface PemBlock {
  /** The words after BEGIN. */
  readonly label: string;
  /** Undefined if the block is truncated, has headers or is not base64. */
  readonly der: Buffer | undefined;
  readonly isEncrypted: boolean;
}

const blockCountOf = (text: string): number => text.split('-----BEGIN ').length - 1;

/** Undefined if the input is no text, or joins files in different encodings, of which some would be ignored. */
function textOf(input: string | Uint8Array): string | undefined {
  const bytes = Buffer.from(input);
  // Files that were joined have a byte-order mark each.
  const text = decodeTextLeniently(bytes)?.replaceAll('\ufeff', '');
  if (text === undefined || !markedEncoding(bytes)?.startsWith('utf-16')) return text;
  // Without the NULs, a block also shows if it is in another encoding, or if a single byte has shifted it.
  return blockCountOf(text) === blockCountOf(bytes.toString('latin1').replaceAll('\0', '')) ? text : undefined;
}

/** The end of a message about input in which no block was found. It is empty unless the encoding is the cause. */
export const encodingHint = (input: string | Uint8Array): string =>
  textOf(input) === undefined ? `; ${NOT_TEXT}` : '';

/** A block begins at the start of a line, so one that is commented out is ignored, or directly after another block. */
const BEGIN = /(?<=^|^-----END [A-Z0-9 ]+-----)-----BEGIN /m;

export function pemBlocks(input: string | Uint8Array): PemBlock[] {
  const [, ...parts] = `\n${textOf(input) ?? ''}`.split(BEGIN);
  return parts.map((part) => {
    const label = /^[A-Z0-9 ]*(?=-----)/.exec(part)?.[0] ?? '';
    const end = part.indexOf(`-----END ${label}-----`);
    const body = end < 0 ? '' : part.slice(label.length + '-----'.length, end).replace(/\s/g, '');
    return {
      label,
      der: /^[A-Za-z0-9+/]+={0,2}$/.test(body) ? Buffer.from(body, 'base64') : undefined,
      isEncrypted: label.startsWith('ENCRYPTED') || body.startsWith('Proc-Type:4,ENCRYPTED'),
    };
  });
}

/** Whether the last block has begun, but not ended. */
export function endsInsideBlock(input: string | Uint8Array): boolean {
  const last = `\n${textOf(input) ?? ''}`.split(BEGIN).slice(1).at(-1);
  return last !== undefined && !/-----END [A-Z0-9 ]+-----/.test(last);
}

export function toPem(label: string, der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

/** The first private key, in the form that OpenSSL reads. */
export function privateKeyIn(input: string | Uint8Array): { readonly pem: string } | 'encrypted' | 'missing' {
  const block = pemBlocks(input).find(({ label }) => label.endsWith('PRIVATE KEY'));
  if (block?.isEncrypted === true) return 'encrypted';
  return block?.der === undefined ? 'missing' : { pem: toPem(block.label, block.der) };
}

export const isCertificateBlock = ({ label }: PemBlock): boolean => /^(?:TRUSTED |X509 )?CERTIFICATE$/.test(label);

/**
 * A certificate and the intermediates after it, in the form that OpenSSL reads. Undefined if there is none or one is damaged:
 * skipping a block could put a CA in the place of the leaf.
 */
export function chainIn(input: string | Uint8Array): string | undefined {
  let chain: string | undefined;
  for (const { label, der } of pemBlocks(input).filter(isCertificateBlock)) {
    if (der === undefined) return undefined;
    chain = (chain ?? '') + toPem(label, der);
  }
  return chain;
}
