// Planted bugs in the transport between members, which only a partial fault exposes.

import type { Mutant } from '../types.js';

export const transportMutants: readonly Mutant[] = [
  {
    name: 'control-waits-behind-data',
    layer: 'multiraft',
    what: 'All queued data goes into the next frame: heartbeats and keep-alives wait behind large puts, which depose the leader.',
    patches: [
      {
        file: 'src/multiraft/transport/send-queue.ts',
        find: 'this.#flows.size === 0 && next.dataBytes + bytes <= this.#capacity.room',
        replace: 'this.#flows.size < 1',
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'keep-alive-sent-as-data',
    layer: 'multiraft',
    what: 'Forwarded keep-alives are queued with forwarded writes: large puts end sessions.',
    patches: [
      { file: 'src/multiraft/transport/traffic-classes.ts', find: '  PeerMethod.leaseKeepAlive,\n', replace: '' },
      {
        file: 'src/multiraft/transport/traffic-classes.ts',
        find: '  PeerMethod.txnExecute,\n',
        replace: '  PeerMethod.txnExecute,\n  PeerMethod.leaseKeepAlive,\n',
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'reset-loses-member',
    layer: 'multiraft',
    what: 'A closed connection counts as a dead member: a reset causes an election.',
    patches: [
      {
        file: 'src/multiraft/transport/connector.ts',
        find: '|| reason === MALFORMED) return',
        replace: "|| reason !== '') return",
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'stall-ends-stream',
    layer: 'multiraft',
    what: 'A stream ends after two seconds of silence: every stall restarts a snapshot, and the member never catches up.',
    patches: [
      {
        file: 'src/multiraft/transport/connector.ts',
        find: 'unreachable: 4, end: 10',
        replace: 'unreachable: 2, end: 2',
      },
    ],
    hint: { search: 'network' },
  },
  {
    name: 'only-smaller-id-dials',
    layer: 'multiraft',
    what: 'Only the member with the smaller ID can open a connection: if a firewall blocks it, the link stays down.',
    patches: [
      {
        file: 'src/multiraft/transport/transport.ts',
        find: '&& self < query.memberId;',
        replace: '&& self === query.memberId;',
      },
    ],
    hint: { search: 'network' },
  },
];
