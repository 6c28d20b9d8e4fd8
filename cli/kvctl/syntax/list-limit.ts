// The --limit of the commands that print a list.

import type { Context } from '../context.js';

/** 0 is no limit. The default only keeps a terminal readable: a script would take a part of the list for all of it. */
export const listLimit = (context: Context): number =>
  context.isGiven('limit') || process.stdout.isTTY ? context.options<{ limit: number }>().limit : 0;
