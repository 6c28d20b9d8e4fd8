// A temporary file of a running member. It never takes the space that the member needs for its clients' writes.

import { errors } from '../errors.js';
import { isFull } from '../runtime/io-errors.js';
import type { TemporaryFile } from '../runtime/ports.js';
import { makeFolders } from './os/folders.js';
import { spaceAt } from './os/space.js';
import { freeBytesNeeded } from './os/volume-reserve.js';
import { RandomAccessFile } from './random-access-file.js';

/** Creates `folder` if it is missing. An append for which its volume has no space rejects with `errors.spoolFull`. */
export async function openSpoolFile(folder: string, label: string): Promise<TemporaryFile> {
  await makeFolders(folder);
  const file = await RandomAccessFile.temporary(folder, label);
  return {
    path: file.path,
    get size() {
      return file.size;
    },
    read: (position, bytes) => file.read(position, bytes),
    async append(data) {
      const space = await spaceAt(folder);
      // Some network file systems report a size of 0.
      const isShort = space?.sizeBytes && space.availableBytes - data.length < freeBytesNeeded(space.sizeBytes);
      if (isShort) throw errors.spoolFull();
      await file.append(data).catch((error: unknown) => {
        throw isFull(error) ? errors.spoolFull() : error;
      });
    },
    close: () => file.close(),
  };
}
