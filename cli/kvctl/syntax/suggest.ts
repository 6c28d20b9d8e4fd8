// The error message for an unknown command, with suggestions of similar names.

import { editDistance } from '../../../src/client/base/nearest.js';

const DISTANCE_MAX = 2;

export function unknownCommand(word: string, names: readonly string[]): string {
  const near = names.filter(
    (name) =>
      editDistance(word.toLowerCase(), name.toLowerCase()) <= DISTANCE_MAX ||
      name.toLowerCase().startsWith(word.toLowerCase()),
  );
  const help = near.length === 0 ? '' : `\n\nDid you mean this?\n${near.map((name) => `\t${name}\n`).join('')}`;
  return `unknown command "${word}" for "kvctl"${help}`;
}
