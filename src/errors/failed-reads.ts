// Recognises I/O errors that have changed nothing on disk, and may end by themselves (docs/design/storage.md).

/** The process lacks a resource, so the error says nothing about the file. */
export const SHORTAGES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'EINTR'];
/** The device, or the server of a network file system, has failed. */
export const DEVICE_ERRORS: readonly unknown[] = ['EIO', 'ESTALE', 'ETIMEDOUT', 'ENXIO', 'ENODATA'];
const READING_CALLS: readonly unknown[] = ['read', 'open', 'scandir', 'stat', 'fstat', 'lstat', 'statfs', 'realpath'];

/** libuv has no names for some errors of file systems, such as ESTALE and EDQUOT. */
export const isUnnamed = (code: unknown): boolean => /^(?:UNKNOWN$|Unknown system error)/.test(String(code));

/** Whether the error or one of its causes is a failure to open or read a file that a later attempt may not meet. */
export function isFailedRead(error: unknown): boolean {
  if (!Error.isError(error)) return false;
  const { code, syscall, cause } = error as { code?: string; syscall?: string; cause?: unknown };
  const mayEnd = SHORTAGES.includes(code) || DEVICE_ERRORS.includes(code) || isUnnamed(code);
  return (mayEnd && READING_CALLS.includes(syscall)) || isFailedRead(cause);
}
