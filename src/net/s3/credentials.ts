// Finds S3 credentials as the AWS tools do, and renews temporary ones. The AWS SDK is loaded only if the environment has
// no access key.

import { ConfigError, messageOf } from '../../errors.js';
import { StoreError } from '../../runtime/object-store.js';
import { escapeControlCharacters } from '../../terminal-text.js';
import type { Environment } from '../../x509/system-store.js';
import type { Transport } from './transport.js';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/**
 * Rejects with ConfigError if no source has ever had credentials, and with StoreError if a source fails. Credentials
 * expire by the server's clock, which is `clockOffsetMs` ahead of this machine's.
 */
export type CredentialSource = (clockOffsetMs?: number) => Promise<S3Credentials>;

interface Found {
  readonly credentials: S3Credentials;
  /** On the wall clock. Undefined if the source does not say, as a file that another program rewrites. */
  readonly expiresMs: number | undefined;
}

/** The parts of the SDK's HTTP request that its token clients set. */
interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body?: Uint8Array | string;
}

const REUSE_MS = 60_000;
const RENEW_BEFORE_EXPIRY_MS = 5 * 60_000;
const MESSAGE_CHARACTERS_MAX = 300;

function checked(from: string, id = '', secret = '', token = ''): S3Credentials {
  if (id === '' || secret === '') throw new ConfigError(`${from}: both an access key ID and a secret key are needed`);
  // An HTTP library would quote an invalid header value in its error.
  if (/[^!-~]/.test(id + secret + token)) {
    throw new ConfigError(`${from}: the credentials contain whitespace or a character that is not ASCII`);
  }
  return { accessKeyId: id, secretAccessKey: secret, ...(token !== '' && { sessionToken: token }) };
}

/**
 * An access key in `env` takes precedence, as in the AWS CLI; the SDK would prefer AWS_PROFILE. The other sources are
 * configured by the environment of the process. Throws ConfigError for an invalid key, and contacts nothing.
 */
export function credentialSource(
  env: Environment,
  region: string,
  transport: Transport,
  profile?: string,
): CredentialSource {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = env;
  if (!id && !secret) return renewing(() => fromChain(region, transport, profile));
  const credentials = checked('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', id, secret, token);
  return async () => credentials;
}

function renewing(find: () => Promise<Found>): CredentialSource {
  let last: Found | undefined;
  let askedAtMs = 0;
  let finding: Promise<S3Credentials> | undefined;
  let offsetMs = 0;
  const leftMs = (): number => (last?.expiresMs ?? 0) - Date.now() - offsetMs;
  const renew = async (): Promise<S3Credentials> => {
    try {
      last = await find();
    } catch (error) {
      if (last === undefined) throw error;
      // An outage of the token service is harmless while the previous credentials are valid.
      if (leftMs() <= 0) throw new StoreError(messageOf(error));
    }
    askedAtMs = performance.now();
    return last.credentials;
  };
  return async (clockOffsetMs = 0) => {
    offsetMs = clockOffsetMs;
    const isRecent = performance.now() - askedAtMs < REUSE_MS && (last?.expiresMs === undefined || leftMs() > 0);
    if (last !== undefined && (isRecent || leftMs() > RENEW_BEFORE_EXPIRY_MS)) return last.credentials;
    finding ??= renew().finally(() => {
      finding = undefined;
    });
    return finding;
  };
}

/** Uses a new chain each time, because a chain never reads a changed credentials file again. */
async function fromChain(region: string, transport: Transport, profile: string | undefined): Promise<Found> {
  const { defaultProvider } = await import('./aws-sdk.js');
  // Requests to STS and SSO need the same proxy and CA as those to S3. Metadata services are contacted directly.
  const handle = async ({ protocol, hostname, port, path, query, ...rest }: SdkRequest) => {
    const search = String(new URLSearchParams(query)).replaceAll('+', '%20');
    const url = `${protocol}//${hostname}${port ? `:${port}` : ''}${path}${search && `?${search}`}`;
    const { status, headers, body } = await transport.send({ ...rest, url });
    return { response: { statusCode: status, headers, body } };
  };
  const options = { ignoreCache: true, clientConfig: { requestHandler: { handle } }, parentClientConfig: { region } };
  const found = await defaultProvider({ ...options, ...(profile && { profile }) })().catch((error: unknown) => {
    const message = escapeControlCharacters(messageOf(error).slice(0, MESSAGE_CHARACTERS_MAX));
    if (!message.includes('from any providers')) throw new StoreError(`cannot get S3 credentials: ${message}`);
    throw new ConfigError(
      'no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or provide a profile in ~/.aws, a web identity token, or a container or instance role',
    );
  });
  const credentials = checked('the AWS credential chain', found.accessKeyId, found.secretAccessKey, found.sessionToken);
  return { credentials, expiresMs: found.expiration?.getTime() };
}
