// Reads the entries of an exported file, and checks that it is complete.

import { markedEncoding, NOT_TEXT } from '../../../../src/text-file.js';
import { Exit, ExitError } from '../../exit.js';
import type { Entry } from './entry.js';
import { badLine, parseLine, quoted } from './format.js';

const NEWLINE = 0x0a;
/** Far above what a server stores, so that a file without line breaks cannot use up the memory. */
const LINE_CHARS_MAX = 256 * 1024 * 1024;

/** The first chunk that it yields has enough bytes to show a byte-order mark. */
async function* withWholeMark(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let start: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (start === undefined) yield chunk;
    else start = Buffer.concat([start, chunk]);
    if (start === undefined || start.length < 2) continue;
    yield start;
    start = undefined;
  }
  if (start !== undefined) yield start;
}

/** Yields each line with its number. It decodes up to one line break at a time, so that an error names its line. */
async function* linesIn(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly [string, number]> {
  let decoder: TextDecoder | undefined;
  let [text, line] = ['', 1];
  const decode = (bytes?: Uint8Array): string => {
    try {
      return decoder?.decode(bytes, { stream: bytes !== undefined }) ?? '';
    } catch {
      throw badLine(line, NOT_TEXT);
    }
  };
  for await (const chunk of withWholeMark(chunks)) {
    decoder ??= new TextDecoder(markedEncoding(chunk), { fatal: true });
    for (let from = 0, to = 0; from < chunk.length; from = to) {
      to = chunk.indexOf(NEWLINE, from) + 1 || chunk.length;
      const [rest = '', ...next] = decode(chunk.subarray(from, to)).split('\n');
      text += rest;
      if (text.length > LINE_CHARS_MAX) throw badLine(line, 'it is too long for one key');
      for (const start of next) {
        yield [text, line++];
        text = start;
      }
    }
  }
  yield [text + decode(), line];
}

/** Which keys to read, and under which names. Both are byte strings. */
export interface Selection {
  readonly prefix?: string | undefined;
  readonly destPrefix?: string | undefined;
}

/** `exported` is the prefix in the file's first line. */
function selected(entry: Entry, { prefix, destPrefix }: Selection, exported: string | undefined): Entry | undefined {
  if (prefix !== undefined && !entry.key.startsWith(prefix)) return undefined;
  if (destPrefix === undefined) return entry;
  const old = prefix ?? exported;
  if (old === undefined)
    throw new ExitError(Exit.badArguments, 'the file names no prefix that --dest-prefix could replace: give --prefix');
  if (!entry.key.startsWith(old))
    throw badLine(entry.line, `${quoted(entry.key)} lacks the prefix ${quoted(old)}, which --dest-prefix replaces`);
  return { ...entry, key: destPrefix + entry.key.slice(old.length) };
}

/** A file has either both the first and the last line of an export, or only keys. Throws ExitError. */
export async function* entriesIn(chunks: AsyncIterable<Uint8Array>, selection: Selection = {}): AsyncGenerator<Entry> {
  let exported: string | undefined;
  let [lastLine, hasEnded] = [0, false];
  for await (const [text, line] of linesIn(chunks)) {
    if (text.trim() === '') continue;
    if (text.includes('\0')) throw badLine(line, NOT_TEXT);
    const parsed = parseLine(text, line);
    if (hasEnded) throw badLine(line, 'it follows the end of the export; import one export at a time');
    if (parsed.type === 'export') {
      if (lastLine > 0) throw badLine(line, 'an export begins after other lines; import one export at a time');
      exported = parsed.prefix;
    } else if (parsed.type === 'end') {
      if (exported === undefined) throw badLine(line, 'it ends an export whose first line is missing');
      hasEnded = true;
    } else {
      const entry = selected(parsed.entry, selection, exported);
      if (entry !== undefined) yield entry;
    }
    lastLine = line;
  }
  if (lastLine === 0) throw new ExitError(Exit.invalidInput, 'the input is empty');
  if (exported !== undefined && !hasEnded)
    throw badLine(lastLine, 'the export is incomplete, because no line with "type":"end" follows');
}
