// File operations for the archive and the Debian package. Modes never depend on those in the checkout.
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const EXECUTABLE = 0o755;

export function write(path, content, mode = 0o644) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
}

export function link(path, target) {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}

/** Copies a file or a folder, following links. It omits the entries whose path in `from` matches `omitted`. */
export function copy(from, to, omitted = undefined, path = '') {
  if (omitted?.test(path)) return;
  const source = join(from, path);
  if (statSync(source).isFile()) write(join(to, path), readFileSync(source));
  else for (const name of readdirSync(source)) copy(from, to, omitted, join(path, name));
}

/** The relative paths of the regular files below `folder`. */
export const filesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .filter((path) => lstatSync(join(folder, path)).isFile())
    .sort();

export const hashOf = (path, algorithm = 'sha256') => createHash(algorithm).update(readFileSync(path)).digest('hex');

/** The text that `sha256sum --check` and `md5sum --check` read. */
export const checksumsOf = (folder, files, algorithm) =>
  files.map((file) => `${hashOf(join(folder, file), algorithm)}  ${file}\n`).join('');

export const writeChecksums = (folder, files) => write(join(folder, 'SHA256SUMS'), checksumsOf(folder, files));
