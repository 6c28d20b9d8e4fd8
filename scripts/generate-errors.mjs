// Writes docs/reference/errors.md from the built tables of src/errors. Run by `npm run generate` after a build; `--check`
// only compares. Each entry is called, with an ellipsis for each argument.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';

const inRoot = (path) => new URL(`../${path}`, import.meta.url);
const load = (name) => import(inRoot(`dist/src/errors/${name}.js`).href);

const { Code, RpcError } = await load('rpc-error');
const { errors } = await load('server');
const { peerErrors } = await load('peer-errors');
const { repairObstacles } = await load('repair-errors');

/** What to do about the messages that do not say so. Most are etcd's, whose text cannot change. */
const ADVICE = {
  keyNotFound: 'A put that keeps the value or lease needs an existing key.',
  tooManyOps: 'Split the transaction, or raise `--max-txn-ops` on all members.',
  duplicateKey:
    'A transaction may put each key only once, and delete it too only in a later nested transaction or with a range up to the last key.',
  requestTooLarge: 'Write less at a time, or raise `--max-request-bytes` on all members.',
  compacted:
    'Read the current keys, and continue from that revision. `--auto-compaction-retention` sets how much history is kept.',
  futureRevision: 'The cluster has not reached that revision. Check that it comes from this cluster.',
  noSpace: 'The storage quota is full. See the [runbook](../guide/runbooks.md#hexkeepnospace).',
  tooManyRequests: 'The member is overloaded. `kvctl doctor` looks for the cause.',
  leaseNotFound: 'The lease has expired or was revoked, and its keys are deleted. Open a new session.',
  notEnoughStarted: 'The change would leave no quorum. Start the members that are down, or remove them first.',
  learnerNotReady: 'Wait until the learner has caught up.',
  unhealthy: 'Some members are not connected. `kvctl doctor` names them.',
  notLeader: 'Send the request to the leader, which `kvctl endpoint status --cluster` shows.',
  noLeader: 'If it persists, see the [runbook](../guide/runbooks.md#hexkeepnoleader).',
  leaderChanged:
    'An election interrupted the request. See [errors and retries](../guide/client.md#errors-and-retries).',
  timeout: 'A write may still take effect. See [errors and retries](../guide/client.md#errors-and-retries).',
  invalidAuthToken: 'The token has expired or was invalidated. Log in again.',
  permissionDenied: 'No role of the user allows the request. See [Security](../guide/security.md).',
  userEmpty: 'If authentication is enabled, log in or present a client certificate.',
  corrupt: 'See the [runbook](../guide/runbooks.md#hexkeepcorruption).',
  electionNotLeader: 'The leadership is lost. Stop acting as the leader, and campaign again.',
  sessionExpired: 'The lease ended during the wait for the lock. Open a new session.',
};

const upperSnake = (name) => name.replace(/(?<=[a-z])[A-Z]/g, '_$&').toUpperCase();

const VARIES = '…';
/** Stands for the code of an entry that takes it from its caller or from another error. */
const ANY_CODE = -1;
/** The arguments for parameters that are not printed as they are. */
const ARGUMENTS = {
  code: ANY_CODE,
  cause: new RpcError(ANY_CODE, VARIES),
  failure: new RpcError(ANY_CODE, VARIES),
  revisions: [VARIES, VARIES],
  serviceNames: [VARIES],
};

function sampleOf(entry) {
  if (typeof entry !== 'function') return entry;
  const [, parameters = ''] = /\(([^)]*)\)/.exec(entry.toString()) ?? [];
  const names = parameters.split(',').map((parameter) => parameter.split('=')[0].trim());
  return entry(...names.map((name) => ARGUMENTS[name] ?? VARIES));
}

/** An entry that computes with a number prints NaN for it. */
const heading = (message) => `#### ${message.replaceAll('NaN', VARIES).replace(/[\\`*<>[\]]/g, '\\$&')}\n`;
/** Entries that only pass on the text of their caller have nothing to look up. */
const hasOwnText = ({ message }) => /[a-z]/.test(message.replace(/^hexkeep: /, ''));
const byMessage = (a, b) => a.message.localeCompare(b.message, 'en');

/** The codes as the guides and gRPC's own documentation spell them. */
const CODE_TITLES = new Map([
  ...Object.entries(Code).map(([name, code]) => [code, name === 'canceled' ? 'CANCELLED' : upperSnake(name)]),
  [ANY_CODE, 'With the code of the cause'],
]);

function errorLines({ message, retryable, advice }) {
  const notes = [retryable && 'The request had no effect, and can be repeated.', advice].filter(Boolean);
  return notes.length === 0 ? [heading(message)] : [heading(message), `${notes.join(' ')}\n`];
}

function section(title, introduction, entries, adviceByName = {}) {
  const rows = entries
    .map(([name, entry]) => {
      const error = sampleOf(entry);
      if (!(error instanceof RpcError)) throw new Error(`the entry ${name} in src/errors does not create an RpcError`);
      return { code: error.code, message: error.message, retryable: error.retryable, advice: adviceByName[name] };
    })
    .filter(hasOwnText)
    .sort(byMessage);
  const lines = [...CODE_TITLES].flatMap(([code, name]) => {
    const own = rows.filter((row) => row.code === code);
    return own.length === 0 ? [] : [`### ${name}\n`, ...own.flatMap(errorLines)];
  });
  return [`## ${title}\n`, `${introduction}\n`, ...lines].join('\n');
}

/** The entries of every table, so that a new table needs no change here. */
async function allEntries() {
  const files = readdirSync(inRoot('src/errors')).filter((file) => /(?<!\.test)\.ts$/.test(file));
  const modules = await Promise.all(files.sort().map((file) => load(file.slice(0, -'.ts'.length))));
  return modules
    .flatMap(Object.entries)
    .flatMap(([name, table]) => (/Errors$/.test(name) ? Object.entries(table) : []));
}

const unknown = Object.keys(ADVICE).filter((name) => !(name in errors));
if (unknown.length > 0)
  throw new Error(`scripts/generate-errors.mjs has advice for ${unknown.join(', ')}: no such error`);

const sentByMembers = new Set(Object.values(errors));
const text = [
  `<!-- Written by scripts/generate-errors.mjs from the tables in src/errors: change the messages there. -->

# Index of errors

Search this page for the text of an error. The messages are grouped by their gRPC status code, and ${VARIES} stands for a part that
varies. Invalid flags and arguments are not listed, and neither are refusals whose whole text describes the individual case.
`,
  section(
    'From a member',
    'Messages that begin with `etcdserver:` are the same as in etcd.',
    Object.entries(errors).filter(([name]) => !(name in peerErrors)),
    ADVICE,
  ),
  section(
    'From the client library',
    'The library and `kvctl` create these. Some are the `reason` of a signal that has aborted.',
    (await allEntries()).filter(([, entry]) => !sentByMembers.has(entry)),
  ),
  section('Between members', "These appear in the members' logs.", Object.entries(peerErrors)),
  `## At the start of a member

### The state was not repaired from a peer

A member with damaged data gives one of these reasons when it cannot [repair itself](../guide/recovery.md).
`,
  ...Object.values(repairObstacles).map((entry) => heading(sampleOf(entry))),
].join('\n');

const file = inRoot('docs/reference/errors.md');
if (!process.argv.includes('--check')) writeFileSync(file, text);
else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
  process.stderr.write('docs/reference/errors.md is out of date: run "npm run build && npm run generate"\n');
  process.exitCode = 1;
}
