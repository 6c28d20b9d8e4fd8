// Makes text from clients safe to show on a terminal.

/**
 * C0, DEL and C1, the line and paragraph separators, and the bidirectional embeddings, overrides and isolates. Joiners and
 * direction marks are absent, because Persian, Hebrew and emoji need them.
 */
const CONTROL_CHARACTERS = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/**
 * Replaces every control character, including tab and newline, with `\uXXXX`, and keeps all other text. Compact JSON stays valid
 * and keeps its value. A caller that wants to keep line breaks splits the text first.
 */
export function escapeControlCharacters(text: string): string {
  return text.replace(CONTROL_CHARACTERS, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

const INVISIBLE_NAMES: Readonly<Record<string, string>> = {
  ' ': 'a space',
  '\t': 'a tab',
  '\n': 'a line feed',
  '\r': 'a carriage return',
  '\u00a0': 'a no-break space',
  '\u200b': 'a zero-width space',
  '\ufeff': 'a byte-order mark',
};

/** Names the last character of a path or password if it cannot be seen, as in `a space (U+0020)`. */
export function invisibleEndOf(text: string): string | undefined {
  const [last] = /[\p{Z}\p{Cc}\p{Cf}]$/u.exec(text) ?? [];
  if (last === undefined) return undefined;
  const code = (last.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `${INVISIBLE_NAMES[last] ?? 'an invisible character'} (U+${code})`;
}
