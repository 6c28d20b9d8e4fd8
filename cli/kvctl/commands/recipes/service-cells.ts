// The commands of `kvctl service` that list and delete cells.

import { deleteCell, deleteService } from '../../../../src/client/recipes/service/control/deletions.js';
import { Expiry } from '../../../../src/client/recipes/service/stored/expiry.js';
import { cellsOf } from '../../../../src/client/recipes/service/stored/items.js';
import { refuse } from '../../exit.js';
import { changeEach, limited, onRecipe, print, printCount } from './command.js';
import { cellOf } from './service.js';
import { openService } from './service-access.js';

export const cells = onRecipe(async (target) => {
  const names = await limited(target.context, cellsOf(await openService(target), {}));
  const records = names.sort().map((cell) => Object.entries({ cell }));
  await print(target.context, 'No cells.', { title: 'cells', records });
});

export const remove = onRecipe(async (target) => {
  const { context, rest } = target;
  const { wholeService } = context.options<{ wholeService: boolean }>();
  if (wholeService === rest.length > 0) refuse('give either cells or --whole-service after the group');
  for (const cell of rest) cellOf({ ...target, rest: [cell] });
  const access = await openService(target);
  if (wholeService) {
    await deleteService(access, {});
    return await printCount(context, 1, 'deleted');
  }
  const expiry = new Expiry(access.connection, access.layout.group);
  const apply = (cell: string): Promise<boolean> => deleteCell({ ...access, expiry }, cell, {});
  await changeEach(target, { done: 'deleted', expected: 'a cell', apply });
});
