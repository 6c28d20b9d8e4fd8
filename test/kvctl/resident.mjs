// A long-lived kvctl process that runs the command lines its parent sends, because starting Node takes far longer than most
// commands. Its argument is the path of the module that exports `main`.
import { pathToFileURL } from 'node:url';

const { main } = await import(pathToFileURL(process.argv[2]).href);
// Each command adds an error listener to standard output.
process.stdout.setMaxListeners(0);

/** Captures a stream's output as a byte string, until the returned function is called. */
function collect(stream) {
  const { write } = stream;
  const written = [];
  stream.write = (chunk) => {
    written.push(Buffer.from(chunk));
    return true;
  };
  return () => {
    stream.write = write;
    return Buffer.concat(written).toString('latin1');
  };
}

process.on('message', async ({ args, env }) => {
  const [stdout, stderr] = [collect(process.stdout), collect(process.stderr)];
  const code = await main(args, env);
  process.send({ code, stdout: stdout(), stderr: stderr() });
});
process.on('disconnect', () => process.exit());
process.send('ready');
