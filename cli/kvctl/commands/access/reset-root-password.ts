// `reset-root-password`: makes a stopped member replace root's password at its next start.

import { Passwords } from '../../../../src/auth/passwords.js';
import { writePasswordReset } from '../../../../src/data-directory/password-reset-file.js';
import { createRealRuntime } from '../../../../src/node/real-runtime.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { toUtf8 } from '../../text.js';
import { withDataKeyFlag } from '../snapshots/data-key-flag.js';
import { asExit, keysOf } from '../snapshots/snapshot-file.js';
import { passwordIn } from '../snapshots/snapshot-restore.js';

interface ResetFlags {
  readonly dataDir: string;
  readonly dataEncryptionKeyFile: string;
  readonly rootPasswordFile: string;
}

export const resetRootPassword: Run = async (context) => {
  const { dataDir, dataEncryptionKeyFile, rootPasswordFile } = context.options<ResetFlags>();
  if (dataDir === '' || rootPasswordFile === '')
    refuse('reset-root-password requires --data-dir and --root-password-file');
  const printer = await context.printer();
  try {
    const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr' });
    const hash = await new Passwords(runtime).hash(await passwordIn(toUtf8(rootPasswordFile)));
    await writePasswordReset(
      toUtf8(dataDir),
      hash,
      await keysOf({ encryptionKeyFile: dataEncryptionKeyFile }),
      runtime,
    );
  } catch (error) {
    throw asExit(withDataKeyFlag(error));
  }
  printer.report({
    header: undefined,
    title: 'members',
    records: [[['data_dir', dataDir]]],
    picture: `Start the member of ${dataDir}: it then sets root's password for the whole cluster\n`,
  });
};
