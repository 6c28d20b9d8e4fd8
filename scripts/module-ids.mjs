// The bundler passes both import specifiers and resolved paths to its callbacks. On Windows, those paths have a drive
// letter and backslashes.
import { win32 } from 'node:path';

export const withSlashes = (id) => id.replaceAll('\\', '/');

/** Whether `id` names a package or a built-in module. Windows' rule for absolute paths includes those of POSIX. */
export const isPackage = (id) => !id.startsWith('.') && !win32.isAbsolute(id);
