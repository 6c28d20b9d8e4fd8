import type { Mutant } from '../types.js';

/** Bugs in leases, locks, the client library and the API services. */
export const clientsMutants: readonly Mutant[] = [
  {
    name: 'deadlines-by-wall-clock',
    layer: 'lease',
    what: 'Lease deadlines use the wall clock: when the clock is adjusted, leases expire early or never.',
    patches: [
      {
        file: 'src/lease/home.ts',
        find: '    this.#clock = runtime.clock;',
        replace:
          '    const wallMs = (): number => runtime.clock.wallMs();\n    this.#clock = { monotonicMs: wallMs, wallMs };',
      },
      {
        file: 'src/lease/home.ts',
        find: 'rate: this.#rate, runtime });',
        replace:
          'rate: this.#rate, runtime: { timers: runtime.timers, logger: runtime.logger, clock: this.#clock } });',
      },
    ],
    hint: { workloads: ['lease'], faults: ['clockJump'] },
  },
  {
    name: 'renewal-after-a-pause',
    layer: 'lease',
    what: 'A keep-alive is acknowledged without a recent confirmation of leadership: a leader that was paused renews a lease that its successor has expired.',
    patches: [
      {
        file: 'src/lease/home.ts',
        find: '    if ((nowMs - arrivedMs) * 2 > lease.ttlMs) return [UNDECIDED, 0];\n',
        replace: '    if (nowMs < arrivedMs) return [UNDECIDED, 0];\n',
      },
      {
        file: 'src/lease/home.ts',
        find: '      commitIndex = await this.#confirmRenewals(leading, ids);',
        replace: '      commitIndex = await Promise.resolve(0);',
      },
    ],
    hint: { workloads: ['lease'], faults: ['freeze', 'isolateLeader'] },
  },
  {
    name: 'renewal-keeps-checkpoint',
    layer: 'lease',
    what: "A keep-alive is acknowledged without clearing the lease's checkpoint: the next leader continues from the old remaining time and expires the lease early.",
    patches: [
      {
        file: 'src/lease/checkpoints.ts',
        find: "    if (tracked.checkpoint === 'possible') {\n",
        replace:
          "    if (tracked.isRenewed) tracked.checkpoint = 'none';\n    if (tracked.checkpoint === 'possible') {\n",
      },
    ],
    hint: { workloads: ['lease-checkpoints'], faults: ['moveLeader'] },
  },
  {
    name: 'lock-without-order',
    layer: 'coordination',
    what: 'A candidate takes the lock as soon as its predecessor is gone, without checking for other candidates ahead of it.',
    patches: [
      {
        file: 'src/lock-queue/turn.ts',
        find: '    await store.change(nextChange(prefix, beside, seen), seen);\n',
        replace:
          '    await store.change(nextChange(prefix, beside, seen), seen);\n    if (seen.ahead.length > 0) return { revision: undefined };\n',
      },
    ],
    hint: { workloads: ['lock'], faults: ['clientsCut', 'isolate', 'crash'] },
  },
  {
    name: 'readers-overlook-writers',
    layer: 'coordination',
    what: 'A candidate for a shared lock ignores earlier candidates: it holds the lock together with an exclusive holder.',
    patches: [
      {
        file: 'src/lock-queue/candidate.ts',
        find: 'rangeEnd: Buffer.concat([prefix, Buffer.from(SHARED)])',
        replace: 'rangeEnd: Buffer.from(prefix)',
      },
    ],
    hint: { workloads: ['lock-shared'], faults: ['clientsCut'] },
  },
  {
    name: 'unknown-writes-repeated',
    layer: 'client',
    what: 'A write is retried after a lost connection although it may have taken effect: it is applied twice.',
    patches: [
      {
        file: 'src/client/connection/connection.ts',
        find: 'if (!failure.retryable && !(mayRepeat() && isTransient)) throw failure;',
        replace: 'if (!failure.retryable && !isTransient) throw failure;',
      },
    ],
    hint: { workloads: ['register', 'watch'], faults: ['reset', 'crash'] },
  },
  {
    name: 'lost-session-not-noticed',
    layer: 'client',
    what: 'A session ends only when the server reports its expiry, not when a renewal is overdue: its owner keeps working while another client holds the lock.',
    patches: [
      {
        file: 'src/client/lease/session.ts',
        find: 'if (leftMs <= 0) this.#expire();',
        replace: 'if (leftMs <= 0) this.#expiry = undefined;',
      },
      {
        file: 'src/client/lease/session.ts',
        find: 'this.#wasSeenExpired ||= this.#connection.environment.nowMs() >= this.#endsAtMs;',
        replace: 'this.#wasSeenExpired ||= false;',
      },
    ],
    hint: { workloads: ['lock', 'election'], faults: ['clientsCut'] },
  },
  {
    name: 'watch-resumes-one-too-late',
    layer: 'client',
    what: 'After a lost connection, a watch resumes one revision too late: the events of that revision are never delivered.',
    patches: [
      {
        file: 'src/client/watch/watcher.ts',
        find: '  interrupted(): void {\n    this.#pieces = [];',
        replace:
          '  interrupted(): void {\n    if (this.#nextRevision > (this.request.startRevision ?? 0)) this.#nextRevision++;\n    this.#pieces = [];',
      },
    ],
    hint: { workloads: ['watch'], faults: ['reset', 'crash', 'clientsCut'] },
  },
  {
    name: 'ghost-of-claimed-name-kept',
    layer: 'client',
    what: 'A delayed write re-creates a candidate between its deletion and the response to that deletion, and the session mistakes it for a live candidate: the key stays and blocks the queue.',
    patches: [
      {
        file: 'src/client/locks/late-writes.ts',
        find: '    for (const token of seen) if (token > revision) void this.#remove({ key, token }, session);\n',
        replace: '',
      },
      {
        file: 'src/client/locks/candidates.ts',
        find: 'if (kv === undefined) return this.#leave(place, revision);',
        replace: 'if (kv === undefined || kv.createRevision > 0) return this.#leave(place, revision);',
      },
    ],
    hint: {
      workloads: ['lock', 'election'],
      faults: ['isolate', 'freeze', 'oneWay', 'delay', 'crash', 'isolateLeader', 'clientsCut'],
    },
  },
  {
    name: 'read-transaction-not-confirmed',
    layer: 'api',
    what: 'A read-only transaction is served from the local state of the member that receives it: it misses writes acknowledged elsewhere.',
    patches: [
      {
        file: 'src/kv/reads.ts',
        find: 'new ReadRequest(request, isSerializable(request), context)',
        replace: 'new ReadRequest(request, isSerializable(request) || true, context)',
      },
    ],
    hint: { workloads: ['append'], faults: ['isolate', 'delay', 'slowDisk'] },
  },
  {
    name: 'term-of-a-partition-in-headers',
    layer: 'api',
    what: "Some headers have a partition's term and others the system group's (C6): a member's term falls, and Patroni rejects it as stale.",
    patches: [
      {
        file: 'src/kv/responses.ts',
        find: 'revision, raftTerm: this.term }',
        replace: 'revision, raftTerm: this.#services.router.main.leadership.term }',
      },
    ],
    hint: { search: 'cluster' },
  },
];
