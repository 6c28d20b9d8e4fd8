// The credentials that a client takes, and their validation.

import { check, checkOptions, type Kind, record, secret, text } from '../base/arguments.js';

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** Returns the current password, or a token that was issued elsewhere, such as a JWT. */
export type CredentialsSource = () =>
  | Credentials
  | { readonly token: string }
  | Promise<Credentials | { readonly token: string }>;

export const credentialsKind: Kind = {
  takes: 'an object or a function',
  accepts: (value) => record.accepts(value) || typeof value === 'function',
  isSecret: true,
};

/** Throws TypeError for invalid credentials. */
export function checkCredentials(credentials: Credentials, name = 'options.credentials'): void {
  checkOptions(credentials, { username: text, password: secret }, name);
  check(`${name}.username`, credentials.username, text);
  check(`${name}.password`, credentials.password, secret);
}
