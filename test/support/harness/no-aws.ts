// Importing this hides the machine's AWS settings from the tests and from the programs that they start. Without
// credentials the AWS SDK would otherwise read ~/.aws, and then contact the instance metadata service.

import { devNull } from 'node:os';

/** Also for a process that does not inherit the environment. */
export const NO_AWS = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
} as const;

for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
Object.assign(process.env, NO_AWS);
