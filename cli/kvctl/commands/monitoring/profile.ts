import { gunzipSync } from 'node:zlib';
import { DiagnosticsService } from '../../../../proto/gen/diagnostics.js';
import { startTimer } from '../../../../src/timer.js';
import { Exit, ExitError, refuse, refuseFormat } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, inline, toUtf8, write } from '../../text.js';
import { outputFile } from './doctor/output-file.js';

const DURATION_MS_MAX = 60_000;
const PROGRESS_MS = 250;

export const profile: Run = async (context, [name = '']) => {
  const { writeOut, commandTimeout } = context.global;
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  const durationMs = Math.ceil(context.options<{ readonly duration: number }>().duration);
  if (durationMs <= 0 || durationMs > DURATION_MS_MAX) refuse('--duration must be positive and at most 1m');
  if ((await context.endpoints()).length !== 1) refuse('--endpoints must name exactly one member, the one to profile');
  const save = outputFile(name);
  // An unreachable endpoint is reported now, and not after the duration.
  await context.ask(DiagnosticsService.overview, {}, 'read');
  const connection = await context.connection();
  const response = await withProgress('Profiling', 'seconds', async (progress) => {
    const startMs = performance.now();
    const tick = (): void => {
      progress.update(Math.floor((performance.now() - startMs) / 1_000), Math.ceil(durationMs / 1_000));
      timer = startTimer(PROGRESS_MS, tick);
    };
    let timer = startTimer(0, tick);
    try {
      return await connection.unary(DiagnosticsService.profile, { durationMs }, 'write', {
        timeoutMs: durationMs + commandTimeout,
      });
    } catch (error) {
      throw new ExitError(Exit.error, await context.reason(error));
    } finally {
      timer.cancel();
    }
  });
  save(gunzipSync(response.profile));
  const result = { member: response.name, file: toUtf8(name), duration_ms: durationMs };
  if (writeOut === 'json') write(`${fromUtf8(JSON.stringify(result))}\n`);
  else write(`CPU profile of ${inline(fromUtf8(response.name))} saved at ${name}\n`);
};
