// Turns the environment variables of kvctl into the options of a client.

import { readUserFile } from '../../runtime/user-file.js';
import type { Environment } from '../../x509/system-store.js';
import { checkOptions, flag, refusal } from '../base/arguments.js';
import type { TlsOptions } from '../base/environment.js';
import { boolOf, cleanEndpoints, credentialsOf, tlsOf, VARIABLE_PREFIXES, variableOf } from './flags.js';
import { type ConnectionOptions, connectionOptions } from './options.js';
import { checkEncrypted } from './plaintext.js';

class Variables {
  readonly #env: Environment;

  constructor(env: Environment) {
    this.#env = env;
  }

  /** The variable that sets the flag with this title, or the preferred one if none does. */
  #nameOf(title: string): string {
    const names = VARIABLE_PREFIXES.map((prefix) => variableOf(prefix, title));
    return names.find((name) => this.#env[name]) ?? (names[0] as string);
  }

  #text(title: string): string {
    return this.#env[this.#nameOf(title)] ?? '';
  }

  #bool(title: string, fallback: boolean): boolean {
    const value = boolOf(this.#text(title) || String(fallback));
    if (value === undefined) throw refusal(this.#nameOf(title), this.#text(title), flag);
    return value;
  }

  endpoints(): string[] {
    if (this.#text('discovery-srv') !== '')
      throw new TypeError(`the library does not support ${this.#nameOf('discovery-srv')}: set KVCTL_ENDPOINTS instead`);
    const endpoints = cleanEndpoints(this.#text('endpoints').split(','));
    if (endpoints.length === 0)
      throw new TypeError('KVCTL_ENDPOINTS is not set: give the client addresses of the members, separated by commas');
    return endpoints;
  }

  skipsVerification(): boolean {
    return this.#bool('insecure-skip-tls-verify', false);
  }

  tls(endpoints: readonly string[]): TlsOptions | undefined {
    const flags = {
      cacert: this.#text('cacert'),
      cert: this.#text('cert'),
      key: this.#text('key'),
      insecureSkipTlsVerify: this.skipsVerification(),
      insecureTransport: this.#bool('insecure-transport', true),
    };
    if ((flags.cert === '') !== (flags.key === ''))
      throw new TypeError(`set both ${this.#nameOf('cert')} and ${this.#nameOf('key')}, or neither`);
    const read = (): TlsOptions | undefined =>
      tlsOf(flags, endpoints, (title, path) => readUserFile(this.#nameOf(title), path).bytes);
    const load: TlsOptions['load'] = () => {
      const { insecureSkipVerify: _, ...certificates } = read() as TlsOptions;
      return certificates;
    };
    const tls = read();
    return tls && { ...tls, load };
  }

  credentials(): ConnectionOptions['credentials'] {
    const [token, user] = [this.#text('auth-jwt-token'), this.#text('user')];
    if (token !== '') return () => ({ token });
    if (user === '') return undefined;
    const credentials = credentialsOf(user, this.#text('password'));
    if (credentials === undefined)
      throw new TypeError(`${this.#nameOf('user')} has no password: write NAME:PASSWORD, or set KVCTL_PASSWORD`);
    return credentials;
  }
}

/** Completes `options`. The variables of an option that is given are not read. */
export function optionsFromEnv(options: Partial<ConnectionOptions>, env: Environment = process.env): ConnectionOptions {
  checkOptions(options, connectionOptions);
  const variables = new Variables(env);
  const { endpoints = variables.endpoints() } = options;
  const { tls = variables.tls(endpoints), credentials = variables.credentials() } = options;
  // That variable enables no TLS, but shows that TLS is expected.
  if (tls === undefined && credentials !== undefined && variables.skipsVerification()) checkEncrypted(endpoints, tls);
  return { ...options, endpoints, ...(tls && { tls }), ...(credentials && { credentials }) };
}
