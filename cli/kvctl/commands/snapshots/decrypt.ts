// `decrypt`: prints the plaintext of a file that Hexkeep has encrypted.

import { once } from 'node:events';
import type { Run } from '../../syntax/command-spec.js';
import { fromBytes, toUtf8, write } from '../../text.js';
import { asExit, decrypted, type KeyFlag, noteIfPlain } from './snapshot-file.js';

export const decrypt: Run = async (context, [name = '']) => {
  const flags = context.options<KeyFlag>();
  try {
    for await (const piece of decrypted(toUtf8(name), flags, noteIfPlain(name, flags))) {
      write(fromBytes(piece));
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain');
    }
  } catch (error) {
    throw asExit(error);
  }
};
