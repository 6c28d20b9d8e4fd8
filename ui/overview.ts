// The Overview view: cluster health, members and request rates.

import { call, type Member, type Partition, type Ring } from './api.js';
import { bytes, colour, h, named, redraw, svg, table, whole } from './dom.js';
import { latest, partitionsOf } from './read.js';
import { fetchStatus, lastStatus } from './standing.js';
import { pause, type View } from './view.js';

const EVERY_MS = 1_000;
const POINTS = 60;

/** The serving member's metrics by name, summed over their labels. */
async function counters(): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch('/metrics')).text();
  const sums = new Map<string, number>();
  for (const [, name = '', value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
    sums.set(name, (sums.get(name) ?? 0) + Number(value));
  }
  return sums;
}

/** Tracks the per-second rate of a counter. */
class Rate {
  readonly points: number[] = [];
  #last: readonly [value: number, atMs: number] | undefined;

  note(value = 0): void {
    const nowMs = performance.now();
    if (this.#last !== undefined) {
      const [before, atMs] = this.#last;
      this.points.push(Math.max(0, ((value - before) * 1_000) / (nowMs - atMs)));
      if (this.points.length > POINTS) this.points.shift();
    }
    this.#last = [value, nowMs];
  }

  get now(): string {
    return this.points.length === 0 ? '…' : whole(Math.round(this.points.at(-1) ?? 0));
  }

  get picture(): SVGElement {
    const top = Math.max(1, ...this.points);
    const points = this.points.map((value, i) => `${i},${20 - (18 * value) / top}`).join(' ');
    const line = svg('polyline', { points, 'vector-effect': 'non-scaling-stroke', 'stroke-width': 1.5 });
    return svg('svg', { viewBox: `0 0 ${POINTS - 1} 20`, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, line);
  }
}

const tile = (name: string, value: string, more?: Node): HTMLElement =>
  h('div', { class: 'tile' }, h('dt', {}, name), h('dd', {}, value), more);

const lost = (count: number): HTMLElement => h('span', { class: 'bad' }, `${whole(count)} without a leader`);

interface Alarms {
  readonly alarms?: readonly { readonly alarm?: string }[];
}

/**
 * One table row per member, including members that are missing from the ring, which is unavailable without a leader.
 */
function membersOf(ring: Ring): readonly (Member & { readonly state: string })[] {
  const { members } = lastStatus();
  colour(...members.map(({ id }) => id));
  return members.map(({ id, name, isDown, isStarted }) => ({
    ...(ring.members?.find((member) => member.member_id === id) ?? { member_id: id }),
    name,
    state: isDown ? 'down' : isStarted ? 'up' : 'not started',
  }));
}

async function show(place: HTMLElement, signal: AbortSignal): Promise<void> {
  const ringNow = latest<Ring>('hexkeep/partitions/ring', {});
  const alarmsNow = latest<Alarms>('maintenance/alarm', {});
  await fetchStatus();
  const [requests, changes] = [new Rate(), new Rate()];
  for (;;) {
    const [ring, { partitions = [] }, sums, alarms] = await Promise.all([
      ringNow(),
      call<{ partitions?: readonly Partition[] }>('hexkeep/partitions/list'),
      counters(),
      alarmsNow(),
    ]);
    requests.note(sums.get('grpc_server_handled_total'));
    changes.note((sums.get('etcd_mvcc_put_total') ?? 0) + (sums.get('etcd_mvcc_delete_total') ?? 0));
    const sum = (field: 'keys' | 'size_bytes'): number => partitions.reduce((all, p) => all + Number(p[field] ?? 0), 0);
    const raised = (alarms.alarms ?? []).map(({ alarm }) => alarm).join(', ');
    const all = partitionsOf(ring, partitions);
    const leaderless = all.filter((partition) => partition.leader_member_id === undefined).length;
    redraw(
      place,
      h(
        'dl',
        { class: 'tiles' },
        tile('Requests/s on this member', requests.now, requests.picture),
        tile('Changes/s on this member', changes.now, changes.picture),
        tile('Keys', whole(sum('keys'))),
        tile('Data, with history', bytes(sum('size_bytes'))),
        tile('Partitions', whole(Math.max(1, all.length)), leaderless === 0 ? undefined : lost(leaderless)),
        tile('Member failures tolerated', whole(sums.get('hexkeep_member_failures_tolerated') ?? 0)),
        tile('Alarms', raised || 'none'),
      ),
      h('h2', {}, 'Members'),
      table(
        'Members',
        [
          { name: 'Member' },
          { name: 'State' },
          { name: 'Leads', isNumber: true },
          { name: 'Replicas', isNumber: true },
          { name: 'Zone', isExtra: true },
          { name: 'ID', isExtra: true },
        ],
        membersOf(ring).map((member) => [
          named(member.member_id, member.name || 'not named yet'),
          member.state === 'down' ? h('span', { class: 'bad' }, 'down') : member.state,
          ring.members === undefined ? '–' : whole(member.leads),
          ring.members === undefined ? '–' : whole(member.replicas),
          member.zone ?? '',
          h('code', {}, BigInt(member.member_id).toString(16)),
        ]),
      ),
    );
    await pause(EVERY_MS, signal);
  }
}

export const overview: View = { name: 'overview', title: 'Overview', show };
