import { expect, it, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { CorruptionError } from '../../errors.js';
import type { Disk, DiskLog } from '../../runtime/ports.js';
import { realRandom } from '../../runtime/real.js';
import { KeyRing } from './data-keys.js';
import { EncryptedLog, openBatch } from './encrypted-log.js';
import { type DataKey, Sealer } from './sealer.js';

const SECRETS = [1, 2].map((id): DataKey => ({ id, secret: Buffer.alloc(32, id) }));
const PLACE = Buffer.from('place');
/** Length of the header before the ciphertext, which identifies the key and the nonce. */
const HEAD_BYTES = 29;

const keys = { current: SECRETS[0] as DataKey, find: (id: number) => SECRETS[id - 1] };
const sealer = (): Sealer => new Sealer(keys, realRandom, 'name', '/file');

it('no nonce is reused with the same key, across restarts and data key rotations', () => {
  const heads: string[] = [];
  for (let start = 0; start < 3; start++) {
    const started = sealer();
    for (let i = 0; i < 20; i++) {
      if (i % 5 === 0) keys.current = SECRETS[(i / 5) % 2] as DataKey;
      heads.push(started.seal(PLACE, [Buffer.from('same')]).toString('hex', 0, HEAD_BYTES));
    }
  }
  expect(new Set(heads).size).toBe(heads.length);
});

it('a log batch decrypts only under its own number', () => {
  let sealed: Uint8Array = Buffer.alloc(0);
  const log = { next: 7, append: (data: Uint8Array) => (sealed = data) } as unknown as DiskLog;
  new EncryptedLog(log, sealer()).append(Buffer.from('data'), true, () => {});
  expect(String(openBatch(sealer(), sealed, 7))).toBe('data');
  expect(() => openBatch(sealer(), sealed, 8)).toThrow(CorruptionError);
});

it('a data key is not used before it is stored in the key file', async () => {
  const written: (() => void)[] = [];
  const disk = { writeFile: () => new Promise<void>((done) => written.push(done)) } as unknown as Disk;
  const created = KeyRing.create({ disk, random: realRandom, file: '/keys' }, 'encrypted', Buffer.alloc(32, 1));
  written[0]?.();
  const ring = await created;
  const renewed = ring.renew(Buffer.alloc(32, 2));
  await vi.waitFor(() => expect(written).toHaveLength(2), LONG_WAIT);
  expect(ring.current.id).toBe(1);
  written[1]?.();
  await renewed;
  expect(ring.current.id).toBe(2);
});
