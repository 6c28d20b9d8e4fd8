// The file of a bundle or a profile.

import { accessSync, constants, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Exit, ExitError } from '../../../exit.js';
import { fromUtf8, toUtf8 } from '../../../text.js';

const failure = (name: string, reason: string): ExitError =>
  new ExitError(Exit.error, `could not write ${name}: ${fromUtf8(reason)}`);

/**
 * Checks at once that the file can be created, and returns the function that replaces it atomically. Only its owner can
 * read it. `name` is a byte string. Both functions throw ExitError.
 */
export function outputFile(name: string): (data: Uint8Array) => void {
  const path = toUtf8(name);
  let isOther: boolean;
  try {
    accessSync(dirname(path), constants.W_OK);
    isOther = statSync(path, { throwIfNoEntry: false })?.isFile() === false;
  } catch (error) {
    throw failure(name, (error as Error).message);
  }
  // The rename would replace a device or a pipe.
  if (isOther) throw failure(name, 'it is not a regular file');
  return (data) => {
    const part = `${path}.${process.pid}.part`;
    try {
      writeFileSync(part, data, { mode: 0o600, flag: 'wx' });
      renameSync(part, path);
    } catch (error) {
      rmSync(part, { force: true });
      throw failure(name, (error as Error).message);
    }
  };
}
