// Help and flags of the commands that diagnose a cluster.

import { exactly } from './arguments.js';
import type { CommandSpec } from './command-spec.js';
import { Flag } from './flag.js';

export const DOCTOR_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'doctor',
    usage: 'doctor [flags]',
    summary: 'Checks every member, and says what is wrong and what to do',
    description: [
      'It changes nothing and needs no quorum. One reachable endpoint is enough.',
      'It also checks the ownership groups, queues, outboxes and sagas that it finds.',
      'With authentication enabled it needs the root role.',
      'Exit codes: 0 healthy, 6 warnings, 7 critical problems, 2 no endpoint is reachable, 1 any other failure.',
    ].join('\n'),
    examples: ['kvctl doctor', 'kvctl doctor -w json', 'kvctl doctor --bundle=support.tar.gz'],
    flags: [
      new Flag(
        'bundle',
        'string',
        '',
        'also write logs, settings and metrics to this .tar.gz file, without secrets or values',
      ),
      new Flag('skip-recipes', 'bool', 'false', 'check only the members, as before maintenance'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/doctor.js')).doctor,
  },
  {
    path: 'profile',
    usage: 'profile <file> [flags]',
    args: exactly(1, 'profile command needs one argument: the file to write'),
    summary: 'Records a CPU profile of one member',
    description: [
      "--endpoints must name exactly one member. Open the file in Chrome's developer tools or in speedscope.",
      'It needs the root role or, without authentication, a member that was started with --enable-pprof.',
    ].join('\n'),
    examples: ['kvctl profile node1.cpuprofile --duration=30s --endpoints=10.0.0.1:2379'],
    flags: [new Flag('duration', 'duration', '10s', 'how long to record, at most 1m')],
    refusesProtobuf: true,
    load: async () => (await import('./commands/profile.js')).profile,
  },
];
