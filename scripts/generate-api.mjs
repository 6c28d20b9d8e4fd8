// Writes docs/reference/client.md from the declarations of the built client library and their comments. Run by `npm run
// generate` after a build; `--check` only compares.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { compilerOptionsOf } from './release/typescript.mjs';

/** Every export of the client library, by section and in page order. */
const SECTIONS = {
  'The client': [
    'Client Keys NamespaceOptions ConnectionOptions TlsOptions Certificates Credentials CredentialsSource',
    'Sync SyncStatus SyncState SyncOptions',
    'CallOptions ReadOptions WriteOptions CallKind Attempt ClientTracer ClientSpan',
  ],
  'Keys and values': [
    'Kv Bytes KeyValue GetOptions RangeOptions PutOptions AddOptions DeleteOptions',
    'textOf jsonOf FROM_KEY prefixRange prefixEnd',
  ],
  Transactions: [
    'Txn when Operator op RangeSelection PutOpOptions DeleteOpOptions SumBounds StmAttempt StmOptions StmPart',
  ],
  Collections: [
    'Collection CollectionReadOptions CollectionScanOptions ReplaceOptions AttemptCollection',
    'CollectionWatcher CollectionChange CollectionCache Schema SchemaResult typed InvalidValueError',
  ],
  Regions: [
    'RegionalClient RegionalOptions RegionOptions Region RegionLink LinkOptions LinkedKeys',
    'Placements PlacementOptions PlacementStatus SequencerStatus',
  ],
  Watches: [
    'Watches WatchOptions Watcher WatchBatch Event EventType WatchCompactedError WatchRestoredError Followed NearCache CacheChange CacheOptions',
  ],
  'Leases and sessions': ['Leases GrantOptions SessionOptions Session'],
  'Locks and elections': ['Locks LockOptions WaitOptions HeldLock Semaphores Elections Leadership Held Fence'],
  'Cell services': [
    'Service ServiceDefinition MethodContext MethodTools Send Timers QueryContext CellState CellCollection',
    'CellViews CellView CellValues CellClient CellSender ServiceCallOptions',
    'TimerTime TimerRepeat ServiceChanges Change MethodChange DeployCheck DeployFinding',
    'ServeOptions SendStatus FinishedCall FailedCall CellWorker MethodError',
  ],
  'Ownership of resources': [
    'Ownership OwnershipGroup ResourceSpec JoinOptions OwnershipWorker OwnedResource',
    'UpcomingResource OwnerRouter RouterOptions SendOptions Deliver',
    'OwnerDirectory Owner OwnerWaitOptions GroupStatus WorkerStatus WorkerState ResourceStatus ResourceState',
  ],
  'Work queues': [
    'Queues Queue EnqueueOptions WorkOptions QueueWorkerOptions Job FailOptions DeadLetter QueueCounts QueueStatus',
    'RecipeWorker WorkerOptions RetryOptions RetryDelayOptions PermanentError',
  ],
  'Outboxes and sagas': [
    'Outboxes Outbox OutboxWorkerOptions OutboxMessage OutboxBatch OutboxStatus',
    'Sagas Saga SagaRecords SagaStep SagaContext SagaOptions SagaWorkerOptions SagaWorkOptions SagaStatus SagaState SagaSummary',
  ],
  Counters: [
    'Counters Counter CounterAddOptions Sequence SequenceOptions',
    'RateLimiter RateLimiterOptions MergeableCounter MergeableCounterOptions',
  ],
  'Service registry': ['Registry RegisterOptions Registration Instance InstanceList'],
  'Members and maintenance': ['Cluster Maintenance Times'],
  'Users and roles': ['Users Roles PermissionKind KeysOfPermission Permission'],
  'Messages of the protocol': [
    'ResponseHeader RangeResponse PutResponse DeleteRangeResponse TxnResponse ResponseOp',
    'TxnRequestInit CompareInit RequestOpInit LeaseKeepAliveResponse',
    'Member AlarmMember StatusResponse HashKVResponse',
  ],
  Errors: ['RpcError Code'],
  'Custom transports and timers': [
    'ClientEnvironment ClientTimer Channel ChannelSettings',
    'ChannelStream ChannelStreamHandlers CancellableCall CallMetadata',
  ],
};

/** Types that public declarations mention, but that a program never has to name. */
const UNEXPORTED = new Set([
  'MethodDescriptor',
  'Administration',
  'Schemas',
  'Methods',
  'Queries',
  'MethodInput',
  'CallArguments',
  'Input',
  'Output',
]);

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

/** Reads the exported declarations with API Extractor. */
function readModel() {
  const folder = mkdtempSync(join(tmpdir(), 'hexkeep-api-'));
  const apiJsonFilePath = join(folder, 'api.json');
  const silent = { default: { logLevel: 'none' } };
  const entry = join(root, 'dist', 'src', 'client', 'index.d.ts');
  const configObject = {
    projectFolder: root,
    mainEntryPointFilePath: entry,
    compiler: { overrideTsconfig: { compilerOptions: compilerOptionsOf(root), files: [entry] } },
    apiReport: { enabled: false },
    docModel: { enabled: true, apiJsonFilePath },
    dtsRollup: { enabled: false },
    tsdocMetadata: { enabled: false },
    messages: { extractorMessageReporting: silent, tsdocMessageReporting: silent },
  };
  try {
    const packageJsonFullPath = join(root, 'package.json');
    const config = ExtractorConfig.prepare({ configObject, configObjectFullPath: undefined, packageJsonFullPath });
    const messageCallback = (message) => {
      message.handled = true;
    };
    Extractor.invoke(config, { localBuild: true, messageCallback });
    return JSON.parse(readFileSync(apiJsonFilePath, 'utf8')).members[0].members;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Strips the numeric suffix that disambiguates equal names from different files. */
const nameOf = ({ name }) => name.replace(/_\d+$/, '');
const indent = (text) => text.replace(/^(?=.)/gm, '  ');
const declared = ({ excerptTokens }) =>
  excerptTokens
    .map(({ text }) => text)
    .join('')
    .replace(/^export (declare )?/, '')
    .replace(/^( {4})+/gm, (spaces) => spaces.slice(spaces.length / 2))
    .trim();

/** Returns the item's doc comment, omitting the one that API Extractor generates for constructors. */
function commentOf({ docComment = '' }) {
  const text = docComment.trim();
  return text === '' || text.includes('Constructs a new instance of the')
    ? ''
    : `${text.replace(/^\/\*\*\n \* ([^\n]*)\n \*\/$/, '/** $1 */')}\n`;
}

function memberLines(member) {
  const comment = commentOf(member);
  if (member.isProtected) return [];
  if (member.kind === 'Constructor' && comment === '') return [];
  // Dedent continuation lines; the caller indents the whole member.
  return [`${comment}${declared(member).replace(/^ {2}/gm, '')}`];
}

function itemLines(item) {
  const comment = commentOf(item);
  if (item.kind === 'Variable') return `${comment}const ${declared(item)};`;
  if (item.members === undefined) return `${comment}${declared(item)}`;
  const members = item.members.flatMap((member) => memberLines(member));
  return `${comment}${declared(item)} {\n${indent(members.join('\n'))}\n}`;
}

const model = readModel();
const names = new Set(Object.values(SECTIONS).flatMap((lines) => lines.join(' ').split(' ')));
const missing = model.map(nameOf).filter((name) => !names.has(name));
if (missing.length > 0) throw new Error(`add ${missing.join(', ')} to SECTIONS in scripts/generate-api.mjs`);

function itemsOf(name) {
  const items = model.filter((item) => nameOf(item) === name);
  if (items.length === 0) throw new Error(`scripts/generate-api.mjs names ${name}, which is not exported`);
  // A protobuf message has a type and a codec of the same name. Only the type is part of the public API.
  return items.some(({ kind }) => kind === 'Interface') ? items.filter(({ kind }) => kind !== 'Variable') : items;
}

/** The types of the library that a declaration mentions. Those of TypeScript and of the protocol are documented elsewhere. */
function typesIn(item) {
  if (item.members === undefined && memberLines(item).length === 0) return [];
  const own = item.excerptTokens.filter(({ canonicalReference }) => canonicalReference?.startsWith('hexkeep!'));
  return [...own.map(({ text }) => nameOf({ name: text })), ...(item.members ?? []).flatMap(typesIn)];
}

const protocol = ['rpc', 'kv', 'permission']
  .map((name) => readFileSync(join(root, 'proto', 'gen', `${name}.ts`), 'utf8'))
  .join();
const isDocumented = (name) =>
  names.has(name) || UNEXPORTED.has(name) || new RegExp(`export (interface|type) ${name}\\b`).test(protocol);
const undocumented = new Set(
  [...names]
    .flatMap(itemsOf)
    .flatMap(typesIn)
    .filter((name) => !isDocumented(name)),
);
if (undocumented.size > 0) throw new Error(`export ${[...undocumented].join(', ')}, which public declarations mention`);

const describe = (name) => `### ${name}\n\n\`\`\`typescript\n${itemsOf(name).map(itemLines).join('\n')}\n\`\`\`\n`;

const sections = Object.entries(SECTIONS).map(
  ([title, lines]) => `## ${title}\n\n${lines.join(' ').split(' ').map(describe).join('\n')}`,
);
const text = `<!-- Written by scripts/generate-api.mjs from the declarations of src/client: change the comments there. -->

# Client library reference

For an introduction with examples, see [the guide](../guide/client.md).

${sections.join('\n')}`;

const file = join(root, 'docs', 'reference', 'client.md');
if (!process.argv.includes('--check')) writeFileSync(file, text);
else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
  process.stderr.write('docs/reference/client.md is out of date: run "npm run build && npm run generate"\n');
  process.exitCode = 1;
}
