// A backup target in an S3-compatible bucket.

import { type Chunks, type ObjectStore, type StoredObject, StoreError } from '../../runtime/object-store.js';
import { elements, S3Client, type S3Options, textOf } from './s3-client.js';

/** S3 allows 10,000 parts of at least 5 MiB. The size doubles every 2,000 parts, which allows about 480 GiB. */
const PART_BYTES = 8 * 1024 * 1024;
const PARTS_PER_SIZE = 2_000;
/** Objects are read in ranges, because a server would close a connection that a slow reader leaves idle. */
const RANGE_BYTES = 4 * 1024 * 1024;
const ABORT_TIMEOUT_MS = 5_000;

/** Yields at least one part. All but the last have exactly the part size, which some servers require. */
async function* partsOf(chunks: Chunks): AsyncGenerator<{ readonly body: Buffer; readonly isLast: boolean }> {
  let held: Uint8Array[] = [];
  let bytes = 0;
  let count = 0;
  const size = (): number => PART_BYTES * 2 ** Math.floor(count / PARTS_PER_SIZE);
  for await (const chunk of chunks) {
    held.push(chunk);
    bytes += chunk.length;
    for (; bytes > size(); count++) {
      const all = Buffer.concat(held);
      held = [all.subarray(size())];
      bytes -= size();
      yield { body: all.subarray(0, size()), isLast: false };
    }
  }
  yield { body: Buffer.concat(held), isLast: true };
}

export class S3Store implements ObjectStore {
  readonly location: string;
  /** With this many, merging and removing a minute of the log takes 6 s at 300 ms a request. */
  readonly concurrency = 16;
  readonly #client: S3Client;
  readonly #prefix: string;

  /** `folder` has no leading or trailing slash, and may be empty. */
  constructor(options: S3Options, folder: string) {
    this.#client = new S3Client(options);
    this.#prefix = folder === '' ? '' : `${folder}/`;
    this.location = `s3://${options.bucket}${folder === '' ? '' : `/${folder}`}`;
  }

  async put(name: string, chunks: Chunks, signal: AbortSignal): Promise<void> {
    const key = this.#prefix + name;
    let uploadId: string | undefined;
    const parts: string[] = [];
    let bytes = 0;
    try {
      for await (const { body, isLast } of partsOf(chunks)) {
        if (isLast && uploadId === undefined) {
          await this.#client.send({ method: 'PUT', key, body }, signal);
          return;
        }
        uploadId ??= await this.#beginUpload(key, signal);
        const partNumber = String(parts.length + 1);
        const { headers } = await this.#client.send(
          { method: 'PUT', key, query: { partNumber, uploadId }, body },
          signal,
        );
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${headers.etag}</ETag></Part>`);
        bytes += body.length;
        if (!isLast) continue;
        const list = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
        await this.#complete({ key: name, bytes }, uploadId, list, signal);
      }
    } catch (error) {
      // Report the first error. `removeUnfinished` aborts the upload later if that fails now.
      if (uploadId !== undefined)
        await this.#abort(key, uploadId, AbortSignal.timeout(ABORT_TIMEOUT_MS)).catch(() => {});
      throw error;
    }
  }

  async #beginUpload(key: string, signal: AbortSignal): Promise<string> {
    const { body } = await this.#client.send({ method: 'POST', key, query: { uploads: '' } }, signal);
    return textOf(this.#document(body, 'InitiateMultipartUploadResult'), 'UploadId');
  }

  /**
   * If the response is lost, the request is repeated, and S3 may answer NoSuchUpload whether the upload was completed or
   * aborted. The object tells which: a backup never stores different contents under one name.
   */
  async #complete(object: StoredObject, uploadId: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    try {
      await this.#client.send({ method: 'POST', key: this.#prefix + object.key, query: { uploadId }, body }, signal);
    } catch (error) {
      const found = await this.list(object.key, signal).catch(() => []);
      if (!found.some(({ key, bytes }) => key === object.key && bytes === object.bytes)) throw error;
    }
  }

  async #abort(key: string, uploadId: string, signal: AbortSignal): Promise<void> {
    await this.#client.send({ method: 'DELETE', key, query: { uploadId } }, signal);
  }

  async *get(name: string, signal: AbortSignal, pieceBytes = RANGE_BYTES): AsyncGenerator<Uint8Array, void, void> {
    const key = this.#prefix + name;
    for (let at = 0; ;) {
      const range = `bytes=${at}-${at + pieceBytes - 1}`;
      const { headers, body } = await this.#client.send({ method: 'GET', key, headers: { range } }, signal);
      yield body;
      at += body.length;
      const [, total = 0] = /\/(\d+)$/.exec(headers['content-range'] ?? '') ?? [];
      if (body.length === 0 || at >= Number(total)) return;
    }
  }

  async list(folder: string, signal: AbortSignal): Promise<StoredObject[]> {
    const objects: StoredObject[] = [];
    for (let page = {}; ;) {
      const query = { 'list-type': '2', prefix: this.#prefix + folder, ...page };
      const { body } = await this.#client.send({ method: 'GET', key: '', query }, signal);
      const xml = this.#document(body, 'ListBucketResult');
      for (const entry of elements(xml, 'Contents')) {
        const key = textOf(entry, 'Key');
        if (key.endsWith('/')) continue;
        objects.push({ key: key.slice(this.#prefix.length), bytes: Number(textOf(entry, 'Size')) });
      }
      if (textOf(xml, 'IsTruncated') !== 'true') return objects;
      const token = textOf(xml, 'NextContinuationToken');
      if (token === '') throw new StoreError(`${this.location}: the server does not support ListObjectsV2`);
      page = { 'continuation-token': token };
    }
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    await this.#client.send({ method: 'DELETE', key: this.#prefix + name }, signal);
  }

  /** Handles the first 1,000 uploads; a later call finds the rest. One whose age the server does not report stays. */
  async removeUnfinished(folder: string, beforeMs: number, signal: AbortSignal): Promise<void> {
    const prefix = this.#prefix + folder;
    const { body } = await this.#client.send({ method: 'GET', key: '', query: { uploads: '', prefix } }, signal);
    for (const upload of elements(String(body), 'Upload')) {
      const key = textOf(upload, 'Key');
      const isOld = Date.parse(textOf(upload, 'Initiated')) < beforeMs + this.#client.clockOffsetMs;
      if (isOld && key.startsWith(prefix)) await this.#abort(key, textOf(upload, 'UploadId'), signal);
    }
  }

  /** Any web server may respond with status 200, and that must not look like an empty bucket. */
  #document(body: Buffer, root: string): string {
    const [xml] = elements(String(body), root);
    if (xml === undefined) throw new StoreError(`${this.location}: the endpoint did not respond as an S3 server`);
    return xml;
  }
}
