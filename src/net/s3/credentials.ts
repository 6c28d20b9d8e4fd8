// Finds S3 credentials where the AWS tools keep them. It never asks a metadata service.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ConfigError } from '../../errors.js';
import type { Environment } from '../../x509/system-store.js';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

function checked(from: string, id = '', secret = '', token = ''): S3Credentials {
  if (id === '' || secret === '') throw new ConfigError(`${from}: both an access key ID and a secret key are needed`);
  // An HTTP library would quote an invalid header value in its error.
  if (/[^!-~]/.test(id + secret + token)) {
    throw new ConfigError(`${from}: the credentials contain whitespace or a character that is not ASCII`);
  }
  return { accessKeyId: id, secretAccessKey: secret, ...(token !== '' && { sessionToken: token }) };
}

function profileIn(text: string, profile: string): Map<string, string> {
  const values = new Map<string, string>();
  let section = '';
  for (const line of text.split('\n').map((each) => each.trim())) {
    section = /^\[\s*(.*?)\s*\]/.exec(line)?.[1] ?? section;
    const [, name, value = ''] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (section === profile && name !== undefined) values.set(name.toLowerCase(), value);
  }
  return values;
}

/** The environment takes precedence over the shared credentials file. Rejects with a ConfigError that has no secret. */
export async function findCredentials(env: Environment): Promise<S3Credentials> {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = env;
  if (id || secret) return checked('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', id, secret, token);
  const path = env['AWS_SHARED_CREDENTIALS_FILE'] || join(env['HOME'] || '/', '.aws/credentials');
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new ConfigError(
      `no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or provide ${path} (${error.code})`,
    );
  });
  const profile = env['AWS_PROFILE'] || 'default';
  const values = profileIn(text, profile);
  const found = ['aws_access_key_id', 'aws_secret_access_key', 'aws_session_token'].map((name) => values.get(name));
  return checked(`profile ${profile} in ${path}`, ...found);
}
