// Addresses, signatures and attempts. The transport is a function, so these tests open no connection.

import { describe, expect, it } from 'vitest';
import { realTimers } from '../../runtime/real.js';
import { S3Client, type S3Options } from './s3-client.js';
import { type HttpRequest, type HttpResponse, Transport } from './transport.js';

const { signal } = new AbortController();
const MINUTE = 60_000;
const GET = { method: 'GET', key: 'a/b' } as const;
const OK: HttpResponse = { status: 200, headers: {}, body: Buffer.alloc(0) };

const refusal = (status: number, code: string, headers = {}, more = ''): HttpResponse => ({
  status,
  headers,
  body: Buffer.from(`<Error><Code>${code}</Code>${more}</Error>`),
});

function clientOf(respond: (request: HttpRequest) => HttpResponse, options: Partial<S3Options> = {}) {
  const requests: HttpRequest[] = [];
  const offsets: (number | undefined)[] = [];
  const transport = new Transport();
  transport.send = async (request) => {
    requests.push(request);
    return respond(request);
  };
  const client = new S3Client({
    endpoint: new URL('https://s3.test'),
    region: 'us-east-1',
    bucket: 'b1',
    credentials: async (offsetMs) => {
      offsets.push(offsetMs);
      return { accessKeyId: 'id', secretAccessKey: 'secret' };
    },
    transport,
    timers: { ...realTimers, after: (_, fn) => realTimers.after(0, fn) },
    ...options,
  });
  return { client, requests, offsets };
}

const signedMs = ({ headers }: HttpRequest): number =>
  Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));

describe('the S3 client', () => {
  it.each([
    ['https://s3.test', 'b1', false, 'https://s3.test/b1/a/b'],
    ['https://s3.test:9000/base/', 'b1', true, 'https://b1.s3.test:9000/base/a/b'],
    ['http://s3.test', 'b.1x', true, 'http://b.1x.s3.test/a/b'],
    ['https://s3.test', 'b.1x', true, 'https://s3.test/b.1x/a/b'],
    ['https://s3.test', 'Old_Name', true, 'https://s3.test/Old_Name/a/b'],
    ['http://127.0.0.1:9000', 'b1', true, 'http://127.0.0.1:9000/b1/a/b'],
    ['http://[::1]:9000', 'b1', true, 'http://[::1]:9000/b1/a/b'],
  ])('addresses %s and the bucket %s (virtual-hosted: %s)', async (endpoint, bucket, isVirtualHosted, url) => {
    const { client, requests } = clientOf(() => OK, { endpoint: new URL(endpoint), bucket, isVirtualHosted });
    await client.send(GET, signal);
    expect(requests[0]?.url).toBe(url);
  });

  it.each(['RequestTimeTooSkewed', 'AccessDenied'])("signs with the server's time after %s", async (code) => {
    let aheadMs = 20 * MINUTE;
    const { client, requests, offsets } = clientOf((request) => {
      const now = new Date(Date.now() + aheadMs);
      return Math.abs(Number(now) - signedMs(request)) < 15 * MINUTE
        ? OK
        : refusal(403, code, { date: now.toUTCString() });
    });
    await Promise.all([client.send(GET, signal), client.send(GET, signal)]);
    await client.send(GET, signal);
    expect([requests.length, Math.round((offsets.at(-1) ?? 0) / MINUTE)]).toEqual([5, 20]);
    // The operator corrects the clock.
    aheadMs = 0;
    await client.send(GET, signal);
    expect([requests.length, Math.abs(client.clockOffsetMs) < MINUTE]).toEqual([7, true]);
  });

  it('prefers the time in the error to that of a proxy, and gives up if no time helps', async () => {
    const time = `<ServerTime>${new Date(Date.now() - 60 * MINUTE).toISOString()}</ServerTime>`;
    const { client, requests } = clientOf(() =>
      refusal(403, 'RequestTimeTooSkewed', { date: new Date().toUTCString() }, time),
    );
    await expect(client.send(GET, signal)).rejects.toThrow('403 RequestTimeTooSkewed');
    expect(requests.map((request) => Math.round((Date.now() - signedMs(request)) / MINUTE))).toEqual([0, 60, 60]);
  });

  it('does not repeat a refused request if the clocks agree', async () => {
    const { client, requests } = clientOf(() => refusal(403, 'AccessDenied', { date: new Date().toUTCString() }));
    await expect(client.send(GET, signal)).rejects.toThrow('403 AccessDenied');
    expect(requests).toHaveLength(1);
  });

  it('signs for the region that the server names, but follows no redirect', async () => {
    const malformed = refusal(400, 'AuthorizationHeaderMalformed', {}, '<Region>eu-west-1</Region>');
    const { client, requests } = clientOf(({ headers }) =>
      headers['authorization']?.includes('/eu-west-1/') ? OK : malformed,
    );
    for (let i = 0; i < 2; i++) await client.send(GET, signal);
    expect(requests).toHaveLength(3);
    const moved = clientOf(() => refusal(301, 'PermanentRedirect', { 'x-amz-bucket-region': 'eu-west-1' }));
    await expect(moved.client.send(GET, signal)).rejects.toThrow('the bucket is in eu-west-1');
    expect(moved.requests).toHaveLength(1);
  });

  it.each([
    [408, ''],
    [429, ''],
    [499, 'ClientDisconnected'],
    [502, ''],
    [400, 'RequestTimeout'],
    [400, 'RequestTimeoutException'],
    [400, 'IncompleteBody'],
    [400, 'BadDigest'],
    [400, 'XAmzContentSHA256Mismatch'],
    [400, 'ThrottlingException'],
    [400, 'BandwidthLimitExceeded'],
    [400, 'LimitExceededException'],
    [400, 'PriorRequestNotComplete'],
    [409, 'OperationAborted'],
    [409, 'ConditionalRequestConflict'],
  ])('repeats a request after HTTP %i %s', async (status, code) => {
    const responses = [refusal(status, code), OK];
    const { client } = clientOf(() => responses.shift() as HttpResponse);
    expect(await client.send({ method: 'PUT', key: 'a' }, signal)).toBe(OK);
  });

  it.each([
    [400, 'EntityTooSmall'],
    [404, 'NoSuchBucket'],
    [409, 'BucketNotEmpty'],
    [412, 'PreconditionFailed'],
  ])('fails at once after HTTP %i %s', async (status, code) => {
    const { client, requests } = clientOf(() => refusal(status, code));
    await expect(client.send(GET, signal)).rejects.toThrow(code);
    expect(requests).toHaveLength(1);
  });

  it.each([1, 12])('makes %i attempts if that is configured', async (attemptsMax) => {
    const { client, requests } = clientOf(() => refusal(500, 'InternalError'), { attemptsMax });
    await expect(client.send(GET, signal)).rejects.toThrow('InternalError');
    expect(requests).toHaveLength(attemptsMax);
  });
});
