import { PassThrough } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { withProgress } from './progress.js';

function output(isTTY: boolean): { stream: NodeJS.WriteStream; text: () => string } {
  const stream = Object.assign(new PassThrough(), { isTTY, columns: 100 });
  let text = '';
  stream.on('data', (chunk) => {
    text += chunk;
  });
  return { stream: stream as unknown as NodeJS.WriteStream, text: () => text };
}

describe('withProgress', () => {
  it('shows the share and the amount on a terminal', async () => {
    const { stream, text } = output(true);
    await withProgress(
      'restoring',
      'bytes',
      async (progress) => {
        progress.update(3 * 1024 * 1024, 12 * 1024 * 1024);
        await vi.waitFor(() => expect(text()).toMatch(/restoring .* 25% {2}3\.0 MiB/), LONG_WAIT);
      },
      stream,
    );
  });

  it('writes nothing to a pipe', async () => {
    const { stream, text } = output(false);
    await withProgress('restoring', 'keys', async (progress) => progress.update(1, 2), stream);
    expect(text()).toBe('');
  });
});
