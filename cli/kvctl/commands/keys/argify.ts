// Splits an input line of `txn` or `watch -i` into words.

import { Exit, ExitError } from '../../exit.js';
import { unquote } from '../../syntax/go-format.js';

const WORD = /"(?:[^"\\]|\\[^\n])*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*[^'"\t\n\f\r ]?/g;

/**
 * Splits a line into words. Double-quoted words are unquoted as in Go; single-quoted words are taken literally (etcdctl
 * 3.4 truncates those incorrectly). Throws ExitError.
 */
export function argify(line: string): string[] {
  if (/['"]/.test(line.replace(WORD, '')))
    throw new ExitError(Exit.invalidInput, 'a quote is never closed and would be ignored: close it, or quote the word');
  return (line.match(WORD) ?? []).map((word) => {
    if (word.startsWith("'")) return word.slice(1, -1);
    if (!word.startsWith('"')) return word;
    const text = unquote(word.slice(1, -1));
    if (text === undefined) throw new ExitError(Exit.invalidInput, 'invalid syntax');
    return text;
  });
}
