// Help and flags of the commands that operate ownership groups, queues, outboxes and sagas.

import { atMost } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

export const RECIPE_GROUPS: readonly GroupSpec[] = [
  { path: 'outbox', summary: "Operates the client library's outboxes", flags: [] },
  { path: 'ownership', summary: "Operates the client library's ownership groups", flags: [] },
  { path: 'queue', summary: "Operates the client library's work queues", flags: [] },
  { path: 'recipe', summary: 'Finds and monitors ownership groups, queues, outboxes and sagas', flags: [] },
  { path: 'saga', summary: "Operates the client library's sagas", flags: [] },
  { path: 'service', summary: "Calls and inspects the cells of the client library's services", flags: [] },
];

const ONLY_NAME = atMost(1, 'this command accepts one argument: the name');
const LIMIT = new Flag(
  'limit',
  'count',
  '100',
  'print at most this many; 0 prints all; the default is only for a terminal',
);
const ALL_DEAD = switchFlag('all', 'every dead letter, instead of the given IDs');
const ALL_CELLS = switchFlag('all-cells', 'every dead letter of every cell, instead of a given cell');
const WAITING_FLAGS = [
  switchFlag('all', 'every send, timer and dead letter of the cell, instead of the given IDs'),
  switchFlag('all-cells', 'the same in every cell, instead of a given cell'),
  new Flag('method', 'string', '', 'with --all or --all-cells, only those of this method'),
];
const INPUT_VERSION = new Flag(
  'input-version',
  'count',
  '0',
  "the version of the input's shape; it is needed while the service reads several",
);
const GROUP_AND_CELL = atMost(2, 'this command accepts two arguments: the group and the cell');
const ONE_INPUT = atMost(4, 'this command accepts the group, the cell, the method and one input; quote the input');

const outbox = async () => import('./outbox.js');
const ownership = async () => import('./ownership.js');
const queue = async () => import('./queue.js');
const saga = async () => import('./saga.js');
const cells = async () => import('./service-cells.js');
const sends = async () => import('./sends.js');
const service = async () => import('./service.js');

const COMMANDS: readonly CommandSpec[] = [
  {
    path: 'outbox discard',
    usage: 'outbox discard <name> <id>... [flags]',
    args: 'any',
    summary: 'Deletes messages that cannot be delivered',
    description: '"outbox status" shows the ID of the oldest message.',
    flags: [],
    load: async () => (await outbox()).discard,
  },
  {
    path: 'outbox status',
    usage: 'outbox status <name> [flags]',
    args: ONLY_NAME,
    summary: 'Shows the undelivered messages of an outbox, its lag and its consumers',
    examples: ['kvctl outbox status trip-events'],
    flags: [],
    load: async () => (await outbox()).status,
  },
  {
    path: 'ownership drain',
    usage: 'ownership drain <group> <worker> [flags]',
    args: 'any',
    summary: 'Moves the resources of a worker to the others, and gives it no new ones',
    description: 'It applies to all workers of that name, also after a restart, until "ownership undrain".',
    examples: ['kvctl ownership drain cells dispatcher-2'],
    flags: [new Flag('wait', 'duration', '1m', 'how long to wait until the worker has no resources; 0 does not wait')],
    load: async () => (await ownership()).drain,
  },
  {
    path: 'ownership owners',
    usage: 'ownership owners <group> [<resource or cell>...] [flags]',
    args: 'any',
    summary: 'Lists resources with their owners, fencing tokens and loads, the highest load first',
    description:
      'The resources of a service are its 64 lanes. A given cell is shown with the owner, the token and the load of its lane.',
    examples: ['kvctl ownership owners cells --limit=10', 'kvctl ownership owners cells --unowned'],
    flags: [LIMIT, switchFlag('unowned', 'list only the resources without an owner')],
    load: async () => (await ownership()).owners,
  },
  {
    path: 'ownership status',
    usage: 'ownership status <group> [flags]',
    args: ONLY_NAME,
    summary: 'Shows the workers of a group with their loads, and the resources without an owner',
    description: [
      "The imbalance is the highest load of a worker divided by that worker's fair share.",
      'For a service it also lists the cells with waiting calls, dead letters, or failures in the last minute, the worst first.',
      'Of many such cells it lists only some, but the totals of waiting calls and dead letters cover all. It also shows the',
      'progress of a migration. If the waiting calls cannot be read, their totals are "unknown" and the exit code is 1.',
    ].join('\n'),
    examples: ['kvctl ownership status cells'],
    flags: [LIMIT],
    load: async () => (await ownership()).status,
  },
  {
    path: 'ownership undrain',
    usage: 'ownership undrain <group> <worker> [flags]',
    args: 'any',
    summary: 'Lets a drained worker own resources again',
    examples: ['kvctl ownership undrain cells dispatcher-2'],
    flags: [],
    load: async () => (await ownership()).undrain,
  },
  {
    path: 'queue dead',
    usage: 'queue dead <name> [flags]',
    args: ONLY_NAME,
    summary: 'Lists the dead letters of a queue, with their errors and values',
    examples: ['kvctl queue dead receipts -w json'],
    flags: [LIMIT],
    load: async () => (await queue()).dead,
  },
  {
    path: 'queue discard',
    usage: 'queue discard <name> (<id>... | --all) [flags]',
    args: 'any',
    summary: 'Deletes dead letters',
    examples: ['kvctl queue discard receipts --all'],
    flags: [ALL_DEAD],
    load: async () => (await queue()).discard,
  },
  {
    path: 'queue retry',
    usage: 'queue retry <name> (<id>... | --all) [flags]',
    args: 'any',
    summary: 'Returns dead letters to their queue, with all their attempts',
    examples: ['kvctl queue retry receipts --all'],
    flags: [ALL_DEAD],
    load: async () => (await queue()).retry,
  },
  {
    path: 'queue status',
    usage: 'queue status <name> [flags]',
    args: ONLY_NAME,
    summary: 'Shows the jobs of a queue by state, and how long the oldest has waited',
    examples: ['kvctl queue status receipts'],
    flags: [],
    load: async () => (await queue()).status,
  },
  {
    path: 'recipe export',
    usage: 'recipe export [<prefix>...] [flags]',
    args: 'any',
    summary: 'Serves Prometheus metrics of the recipes under the prefixes, until it is interrupted',
    description: [
      'It searches like "recipe list" once a minute, and reads each recipe at every scrape. It needs only read permission.',
      'The metrics name recipes and workers, and are served without TLS or a login.',
    ].join('\n'),
    examples: ['kvctl recipe export dispatch/ --listen-metrics-url=http://0.0.0.0:2383'],
    flags: [new Flag('listen-metrics-url', 'string', 'http://127.0.0.1:2383', 'serve /metrics at this URL')],
    load: async () => (await import('./export.js')).serve,
  },
  {
    path: 'recipe list',
    usage: 'recipe list [<prefix>...] [flags]',
    args: 'any',
    summary: 'Finds ownership groups, queues, outboxes and sagas, and shows the main figures of each',
    description: [
      'The store keeps no list of them, so the command searches the keys. It skips large folders of other keys, and names',
      'them: pass such a folder as the prefix to search it. A queue or outbox without jobs, messages or workers has no keys.',
      'The exit code is 1 if it has skipped a folder, or if a figure is "unknown".',
    ].join('\n'),
    examples: ['kvctl recipe list', 'kvctl recipe list dispatch/ -w json'],
    flags: [],
    load: async () => (await import('./survey.js')).list,
  },
  {
    path: 'saga discard',
    usage: 'saga discard <name> (<id>... | --state=<state>) [flags]',
    args: 'any',
    summary: 'Deletes the records of completed, compensated or stuck sagas',
    description: 'The remaining compensations of a stuck saga never run. The ID can then be used again.',
    examples: ['kvctl saga discard billing t7', 'kvctl saga discard billing --state=completed'],
    flags: [new Flag('state', 'string', '', 'every saga in this state, instead of the given IDs')],
    load: async () => (await saga()).discard,
  },
  {
    path: 'saga list',
    usage: 'saga list <name> [flags]',
    args: ONLY_NAME,
    summary: 'Lists sagas with their states, steps and errors',
    examples: ['kvctl saga list billing --state=stuck'],
    flags: [LIMIT, new Flag('state', 'string', '', 'list only the sagas in this state')],
    load: async () => (await saga()).list,
  },
  {
    path: 'saga retry',
    usage: 'saga retry <name> (<id>... | --all) [flags]',
    args: 'any',
    summary: 'Resumes the compensation of stuck sagas',
    examples: ['kvctl saga retry billing t7'],
    flags: [switchFlag('all', 'every stuck saga, instead of the given IDs')],
    load: async () => (await saga()).retry,
  },
  {
    path: 'saga status',
    usage: 'saga status <name> [flags]',
    args: ONLY_NAME,
    summary: 'Counts the sagas of one name by state, and shows the first stuck ones',
    examples: ['kvctl saga status billing'],
    flags: [],
    load: async () => (await saga()).status,
  },
  {
    path: 'service call',
    usage: 'service call <group> <cell> <method> [<input> | -] [flags]',
    args: ONE_INPUT,
    summary: 'Calls a method of a cell, and prints its result as JSON',
    description: [
      'The input is JSON, and "-" reads it from standard input. An interrupt withdraws the call.',
      'Exit codes: 0 success, 8 the method threw, 9 the call had no effect and may succeed later, 1 any other failure.',
      'If the outcome is unknown, the message has the ID with which the call can be repeated safely.',
    ].join('\n'),
    examples: [`kvctl service call cells north requestRide '{"id":"ride-7"}' --id=ride-7`],
    flags: [
      new Flag('id', 'string', '', 'for five minutes after a success, a call with this ID gets the same result'),
      new Flag('timeout', 'duration', '10s', 'withdraw the call if it has no result by then; at most 2m'),
      INPUT_VERSION,
    ],
    load: async () => (await service()).call,
  },
  {
    path: 'service cancel',
    usage: 'service cancel <group> (<cell> <id>... | <cell> --all | --all-cells) [flags]',
    args: 'any',
    summary: 'Deletes sends and timers, so that they never run',
    description: '"service sends" and "service timers" show their IDs.',
    examples: [
      'kvctl service cancel cells north timers/offer',
      'kvctl service cancel cells --all-cells --method=expire',
    ],
    flags: WAITING_FLAGS,
    load: async () => (await sends()).cancel,
  },
  {
    path: 'service cells',
    usage: 'service cells <group> [flags]',
    args: ONLY_NAME,
    summary: 'Lists the cells that have stored or waiting data, also idle ones',
    examples: ['kvctl service cells cells --limit=0'],
    flags: [LIMIT],
    load: async () => (await cells()).cells,
  },
  {
    path: 'service dead',
    usage: 'service dead <group> [<cell>] [flags]',
    args: GROUP_AND_CELL,
    summary: 'Lists the dead letters of a cell, or of all cells, with their errors and inputs',
    description: 'A dead letter is a send or a timer that has failed, and has no attempts left.',
    examples: ['kvctl service dead cells', 'kvctl service dead cells north -w json'],
    flags: [LIMIT],
    load: async () => (await sends()).dead,
  },
  {
    path: 'service delete',
    usage: 'service delete <group> (<cell>... | --whole-service) [flags]',
    args: 'any',
    summary: 'Deletes cells with their values, sends and timers, or a whole service',
    description: 'Each cell is deleted at once, also while it is served. A whole service must have no workers.',
    examples: ['kvctl service delete cells north', 'kvctl service delete cells --whole-service'],
    flags: [switchFlag('whole-service', 'delete all cells and the group')],
    load: async () => (await cells()).remove,
  },
  {
    path: 'service discard',
    usage: 'service discard <group> (<cell> <id>... | <cell> --all | --all-cells) [flags]',
    args: 'any',
    summary: 'Deletes sends and timers that have no attempts left',
    description: '"service dead" shows their IDs.',
    examples: ['kvctl service discard cells north --all'],
    flags: [ALL_DEAD, ALL_CELLS],
    load: async () => (await sends()).discard,
  },
  {
    path: 'service finish-upgrade',
    usage: 'service finish-upgrade <group>',
    args: ONLY_NAME,
    summary: 'Deletes the tombstones that an upgrade has left at the former keys of values',
    description: [
      'Run it only when no program of an earlier release reads the service, because those then find every cell empty.',
      'It also moves the values that they have written since the upgrade, and fails if one may have been deleted since.',
      'It is safe to interrupt and to repeat.',
    ].join('\n'),
    examples: ['kvctl service finish-upgrade cells'],
    flags: [],
    load: async () => (await service()).finish,
  },
  {
    path: 'service retry',
    usage: 'service retry <group> (<cell> <id>... | <cell> --all | --all-cells) [flags]',
    args: 'any',
    summary: 'Runs sends and timers that have no attempts left again, with all their attempts',
    description: '"service dead" shows their IDs.',
    examples: ['kvctl service retry cells north --all', 'kvctl service retry cells --all-cells'],
    flags: [ALL_DEAD, ALL_CELLS],
    load: async () => (await sends()).retry,
  },
  {
    path: 'service run',
    usage: 'service run <group> (<cell> <id>... | <cell> --all | --all-cells) [flags]',
    args: 'any',
    summary: 'Makes timers and failed sends due at once',
    description: 'It does not wait for their runs. A timer that repeats keeps its later ticks.',
    examples: ['kvctl service run cells north timers/offer'],
    flags: WAITING_FLAGS,
    load: async () => (await sends()).run,
  },
  {
    path: 'service send',
    usage: 'service send <group> <cell> <method> [<input> | -] [flags]',
    args: ONE_INPUT,
    summary: 'Stores a call of a method, and does not wait for it',
    description: [
      'The input is JSON, and "-" reads it from standard input. A send whose method is missing or keeps failing becomes a dead letter.',
      'Exit codes: 0 it is stored, 9 it is not stored and may succeed later, 1 any other failure.',
    ].join('\n'),
    examples: [`kvctl service send cells north requestRide '{"id":"ride-7"}' --id=ride-7`],
    flags: [
      new Flag(
        'id',
        'string',
        '',
        'do nothing if a send with this ID is stored, or has succeeded in the last five minutes',
      ),
      new Flag('timeout', 'duration', '10s', 'how long to wait for the store; at most 2m'),
      INPUT_VERSION,
    ],
    load: async () => (await service()).send,
  },
  {
    path: 'service sends',
    usage: 'service sends <group> [<cell>] [flags]',
    args: GROUP_AND_CELL,
    summary: 'Lists the pending, retrying and failed sends of a cell, or of all cells',
    examples: ['kvctl service sends cells north'],
    flags: [LIMIT],
    load: async () => (await sends()).sends,
  },
  {
    path: 'service state',
    usage: 'service state <group> <cell> [<collection>] [flags]',
    args: atMost(3, 'this command accepts the group, the cell and one collection'),
    summary: 'Lists the values of a cell, without calling it',
    examples: ['kvctl service state cells north', 'kvctl service state cells north drivers -w json'],
    flags: [LIMIT],
    load: async () => (await service()).state,
  },
  {
    path: 'service timers',
    usage: 'service timers <group> [<cell>] [flags]',
    args: GROUP_AND_CELL,
    summary: 'Lists the pending, retrying and failed timers of a cell or of all cells, with their due times',
    examples: ['kvctl service timers cells north'],
    flags: [LIMIT],
    load: async () => (await sends()).timers,
  },
  {
    path: 'service waiting',
    usage: 'service waiting <group> <cell> [flags]',
    args: GROUP_AND_CELL,
    summary:
      'Lists the stored calls that wait for a cell, and its due sends and timers, in the order in which they were stored',
    examples: ['kvctl service waiting cells north'],
    flags: [LIMIT],
    load: async () => (await service()).waiting,
  },
];

export const RECIPE_COMMANDS: readonly CommandSpec[] = COMMANDS.map((spec) => ({ ...spec, refusesProtobuf: true }));
