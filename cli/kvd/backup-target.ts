// Opens the target of a continuous backup, for kvd and for kvctl.

import { Repository } from '../../src/backup/repository/repository.js';
import { DirectoryStore } from '../../src/disk/directory-store.js';
import { ConfigError } from '../../src/errors.js';
import { readAwsConfig } from '../../src/net/s3/aws-config.js';
import { credentialSource } from '../../src/net/s3/credentials.js';
import { proxyOf, Transport } from '../../src/net/s3/transport.js';
import type { ObjectStore } from '../../src/runtime/object-store.js';
import { realRandom, realTimers } from '../../src/runtime/real.js';
import type { Environment } from '../../src/x509/system-store.js';

export interface TargetSettings {
  /** A directory, or s3://BUCKET/FOLDER. */
  readonly location: string;
  /** Empty if not given. */
  readonly s3Endpoint: string;
  readonly keys: readonly Uint8Array[] | undefined;
  /** The flag that sets `s3Endpoint`, for messages. */
  readonly endpointFlag: string;
}

/** Rejects with ConfigError. It contacts neither the target nor a token service, so a member starts without them. */
export async function openTarget(settings: TargetSettings, env: Environment): Promise<Repository> {
  return new Repository(await openStore(settings, env), { keys: settings.keys, random: realRandom });
}

/** Messages quote neither URL, because users put credentials into URLs. */
async function openStore(
  { location, s3Endpoint, endpointFlag }: TargetSettings,
  env: Environment,
): Promise<ObjectStore> {
  if (location !== '' && !/^\w+:\//.test(location)) return new DirectoryStore(location);
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(\/[^?#]*)?$/.exec(location) ?? [];
  const names = path.split('/').filter((name) => name !== '');
  if (bucket === undefined || [bucket, ...names].some((name) => /^\.\.?$/.test(name))) {
    throw new ConfigError('the backup target must be a directory or s3://BUCKET/FOLDER');
  }
  const { profile, isVirtualHosted, attemptsMax, ca, ...config } = await readAwsConfig(env);
  // There is no default, so that a forgotten setting cannot send a backup to another provider.
  const text = s3Endpoint || config.endpoint || '';
  if (!/^https?:\/\/[^@?#]+$/.test(text) || !URL.canParse(text)) {
    throw new ConfigError(
      `an S3 target needs ${endpointFlag}, AWS_ENDPOINT_URL_S3 or endpoint_url in the AWS profile: a URL without credentials, such as https://s3.${config.region ?? 'eu-west-1'}.amazonaws.com`,
    );
  }
  const endpoint = new URL(text);
  const [, inHost] = /(?:^|\.)s3(?:-fips)?\.(?:dualstack\.)?([a-z]+(?:-[a-z]+)+-\d+)\./.exec(endpoint.hostname) ?? [];
  const region = inHost || config.region || 'us-east-1';
  // Report an invalid proxy variable now rather than at the first request.
  proxyOf(endpoint, env);
  const transport = new Transport(env, ca);
  const credentials = credentialSource(env, region, transport, profile);
  const { S3Store } = await import('../../src/net/s3/s3-store.js');
  const options = { endpoint, region, bucket, isVirtualHosted, attemptsMax, credentials, transport };
  return new S3Store({ ...options, timers: realTimers }, names.join('/'));
}
