// How the S3 target handles responses that a real server rarely sends. test/recovery/s3.suite.ts uses a real one.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Timers } from '../../runtime/ports.js';
import { realTimers } from '../../runtime/real.js';
import { S3Store } from './s3-store.js';
import { Transport } from './transport.js';

const { signal } = new AbortController();
const credentials = { accessKeyId: 'the-id', secretAccessKey: 'the-secret', sessionToken: 'the-token' };

const SLOW_DOWN = [503, '<Error><Code>SlowDown</Code></Error>'] as const;
const BEGUN = [200, '<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>'] as const;

/** A store whose server sends these responses in order, and then repeats the last. Its pauses take no time. */
async function scripted(...responses: (readonly [status: number, body: string])[]) {
  const requests: string[] = [];
  /** For each upload, whether its Content-MD5 was correct. */
  const checksums: boolean[] = [];
  const server = createServer((request, response) => {
    const count = requests.push(`${request.method} ${request.url}`);
    const [status, body] = responses[Math.min(count, responses.length) - 1] ?? [500, ''];
    const md5 = createHash('md5');
    request.on('data', (chunk: Buffer) => md5.update(chunk));
    request.on('end', () => {
      if (request.method === 'PUT') checksums.push(request.headers['content-md5'] === md5.digest('base64'));
      response.writeHead(status, { etag: '"1"' }).end(body);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const pauses = { totalMs: 0, delayMs: 0, onPause: (): void => {} };
  const timers: Timers = {
    ...realTimers,
    after: (ms, fn) => {
      pauses.totalMs += ms;
      queueMicrotask(pauses.onPause);
      return realTimers.after(pauses.delayMs, fn);
    },
  };
  const access = { credentials: async () => credentials, transport: new Transport(), timers };
  const store = new S3Store({ endpoint, region: 'r', bucket: 'b', ...access }, 'f');
  return { store, requests, checksums, pauses };
}

describe('the S3 store', () => {
  it('retries a server error, and follows the pages of a listing', async () => {
    const page = (key: string, more = ''): string =>
      `<ListBucketResult xmlns="x"><Contents><Key>f/${key}</Key><Size>3</Size></Contents>${more}</ListBucketResult>`;
    const more = '<IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;&#43;&#x3d;</NextContinuationToken>';
    const { store, requests } = await scripted([503, ''], [200, page('1', more)], [200, page('2')]);
    expect((await store.list('', signal)).map(({ key }) => key)).toEqual(['1', '2']);
    expect(requests[2]).toBe('GET /b?list-type=2&prefix=f%2F&continuation-token=a%26%2B%3D');
  });

  it('does not take a web page for an empty bucket', async () => {
    const { store } = await scripted([200, '<html></html>']);
    await expect(store.list('', signal)).rejects.toThrow('did not respond as an S3 server');
  });

  it('keeps credentials and control characters out of its errors', async () => {
    const { store } = await scripted([403, '<Error><Code>Denied</Code><Message>the-token\u001b[2J</Message></Error>']);
    await expect(store.remove('k', signal)).rejects.toThrow(/DELETE s3:\/\/b\/f\/k .* 403 Denied \*\*\*\\u001b\[2J$/);
  });

  it('reads an empty object, and removes an absent one', async () => {
    const error = (code: string): string => `<Error><Code>${code}</Code></Error>`;
    const { store } = await scripted([416, error('InvalidRange')], [404, error('NoSuchKey')]);
    expect((await store.get('truncated', signal).next()).value).toHaveLength(0);
    await store.remove('absent', signal);
  });

  it('aborts only old uploads in its folder, even if another writer aborts one first', async () => {
    const upload = (key: string, date: string): string =>
      `<Upload><Key>${key}</Key><UploadId>u</UploadId><Initiated>${date}</Initiated></Upload>`;
    const [old, recent] = ['2026-01-01T00:00:00.000Z', '2026-01-03T00:00:00.000Z'];
    const uploads = [
      upload('f/h/a', old),
      upload('f/h/b', recent),
      upload('f/h/c', ''),
      upload('g', old),
      upload('f/h/d', old),
    ];
    const gone = [404, '<Error><Code>NoSuchUpload</Code></Error>'] as const;
    const { store, requests } = await scripted([200, uploads.join('')], gone, [204, '']);
    await store.removeUnfinished('h/', Date.parse('2026-01-02'), signal);
    expect(requests.slice(1)).toEqual(['DELETE /b/f/h/a?uploadId=u', 'DELETE /b/f/h/d?uploadId=u']);
  });

  it('aborts an upload whose completion fails with status 200', async () => {
    const failed = [200, '<Error><Code>InternalError</Code></Error>'] as const;
    const { store, requests } = await scripted(BEGUN, [200, ''], [200, ''], failed);
    await expect(store.put('k', [Buffer.alloc(9 * 2 ** 20)], signal)).rejects.toThrow('InternalError');
    expect(requests.at(-1)).toBe('DELETE /b/f/k?uploadId=u');
  });

  it.each([
    ['succeeds if the object is complete', 'k', 9 * 2 ** 20, 'stored'],
    ['fails if the object has another size', 'k', 8 * 2 ** 20, 'NoSuchUpload'],
    ['fails if the object is absent', 'k2', 9 * 2 ** 20, 'NoSuchUpload'],
  ])('a repeated completion that finds no upload %s', async (_, key, bytes, outcome) => {
    const gone = [404, '<Error><Code>NoSuchUpload</Code></Error>'] as const;
    const listing = `<ListBucketResult><Contents><Key>f/${key}</Key><Size>${bytes}</Size></Contents></ListBucketResult>`;
    const { store } = await scripted(BEGUN, [200, ''], [200, ''], [504, ''], gone, [200, listing]);
    expect(await store.put('k', [Buffer.alloc(9 * 2 ** 20)], signal).then(() => 'stored', String)).toContain(outcome);
  });

  it('sends the checksum that Object Lock requires with every object and every part', async () => {
    const { store, checksums } = await scripted([200, ''], BEGUN, [200, '']);
    await store.put('small', [Buffer.from('x')], signal);
    await store.put('large', [Buffer.alloc(9 * 2 ** 20, 1)], signal);
    expect(checksums).toEqual([true, true, true]);
  });

  it('outlasts minutes of SlowDown, and a server error after them', async () => {
    const { store, pauses } = await scripted(...Array(33).fill(SLOW_DOWN), [500, ''], [200, 'data']);
    expect(String((await store.get('k', signal).next()).value)).toBe('data');
    expect(pauses.totalMs).toBeGreaterThan(120_000);
  });

  it.each([
    ['throttling', [SLOW_DOWN], 290_000, 310_000],
    ["MinIO's throttling", [[503, '<Error><Code>SlowDownWrite</Code></Error>']], 290_000, 310_000],
    ['status 429', [[429, '']], 290_000, 310_000],
    [
      'errors of a server that has worked',
      [
        [204, ''],
        [500, ''],
      ],
      25_000,
      40_000,
    ],
    ['errors of a server that has never worked', [[500, '']], 50, 1_000],
  ] as const)('gives up after a limited time of %s', async (_, responses, msMin, msMax) => {
    const { store, pauses } = await scripted(...responses);
    await expect(store.remove('a', signal).then(() => store.remove('b', signal))).rejects.toThrow('failed: HTTP');
    expect(pauses.totalMs).toBeGreaterThan(msMin);
    expect(pauses.totalMs).toBeLessThan(msMax);
  });

  it('ends a pause when it is aborted', async () => {
    const { store, requests, pauses } = await scripted(SLOW_DOWN);
    const stop = new AbortController();
    Object.assign(pauses, { delayMs: 3_600_000, onPause: () => stop.abort(new Error('stopped')) });
    await expect(store.remove('k', stop.signal)).rejects.toThrow('stopped');
    expect(requests).toHaveLength(1);
  });
});
