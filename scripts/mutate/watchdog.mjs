// A thread of the test process. It relays jobs and outcomes, and still responds while a test is in an endless loop.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { parentPort } from 'node:worker_threads';
import { CHECK_INTERVAL_MS, cpuMs } from './time-limits.mjs';

const socket = connect({ host: '127.0.0.1', port: Number(process.env.HEXKEEP_MUTATE_PORT), noDelay: true });
let step;
let reportedCpuMs = 0;

function respond(outcome) {
  socket.write(`${JSON.stringify({ ...outcome, cpuMs: cpuMs() - reportedCpuMs })}\n`);
  reportedCpuMs = cpuMs();
  step = undefined;
}

const abort = (reason) => respond({ failures: [{ ...step?.test, reason }], isAborted: true });
/** Without the command, nothing else would end the process group that it created for the tests. */
const endProcessGroup = () => process.kill(0, 'SIGKILL');

createInterface(socket)
  .on('line', (line) => parentPort.postMessage(JSON.parse(line)))
  .on('error', endProcessGroup)
  .on('close', endProcessGroup);

parentPort.on('message', (message) => {
  if (message.step !== undefined) step = message.step;
  else if (message.abort !== undefined) abort(message.abort);
  else respond(message.outcome);
});

setInterval(() => {
  if (step !== undefined && cpuMs() - step.cpuMs > step.limit.cpuMs) abort('it exceeds its CPU time');
}, CHECK_INTERVAL_MS);
