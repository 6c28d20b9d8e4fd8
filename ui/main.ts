// The dashboard's entry point: shows the view that the URL fragment selects, and the health of the member that serves
// the page.

import { onLoginNeeded } from './api.js';
import { changes } from './changes.js';
import { h } from './dom.js';
import { keys } from './keys.js';
import { locks } from './locks.js';
import { logIn, setUpLogout } from './login.js';
import { overview } from './overview.js';
import { partitions } from './partitions.js';
import { type ClusterStatus, fetchStatus, type KnownMember } from './standing.js';
import { pause, type View } from './view.js';

const VIEWS: readonly View[] = [overview, partitions, keys, locks, changes];
const POLL_EVERY_MS = 1_500;
const RETRY_MS = 1_000;

const element = (selector: string): HTMLElement => document.querySelector(selector) as HTMLElement;

let shown = new AbortController();

function open(): void {
  const name = location.hash.slice(1);
  const view = VIEWS.find((one) => one.name === name) ?? overview;
  shown.abort();
  shown = new AbortController();
  document.title = `${view.title} – Hexkeep`;
  element('nav').replaceChildren(
    ...VIEWS.map((one) => h('a', { href: `#${one.name}`, ...(one === view && { 'aria-current': 'page' }) }, one.title)),
  );
  if (!isLoggingIn) void keepShowing(view, shown.signal);
}

let isLoggingIn = false;

/** Replaces the view with the login form, and reopens the view after the login. */
async function promptLogin(): Promise<void> {
  if (isLoggingIn) return;
  isLoggingIn = true;
  shown.abort();
  const place = h('div');
  element('#view').replaceChildren(place);
  await logIn(place);
  isLoggingIn = false;
  open();
}

/** Shows a view until another one is opened. It retries after errors, because an unreachable member may come back. */
async function keepShowing(view: View, signal: AbortSignal): Promise<void> {
  // Each view gets a new container, so that late updates from the previous view are not visible.
  const place = h('div');
  element('#view').replaceChildren(place);
  while (!signal.aborted) {
    try {
      await view.show(place, signal);
      return;
    } catch (error) {
      if (signal.aborted) return;
      place.replaceChildren(h('p', { class: 'bad', role: 'alert' }, `${(error as Error).message}: retrying …`));
      await pause(RETRY_MS, signal).catch(() => {});
    }
  }
}

const names = (members: readonly KnownMember[]): string => members.map(({ name }) => name).join(', ');

/** The status text for the header, and whether it is a good state. */
function stateOf({
  responds,
  needsLogin,
  isHealthy,
  hasLeader,
  members,
}: ClusterStatus): readonly [word: string, isGood: boolean] {
  const down = members.filter(({ isDown }) => isDown);
  if (!responds) return ['this member is not responding', false];
  if (needsLogin) return ['log in to see the cluster status', true];
  if (!hasLeader) return ['no leader', false];
  if (down.length > 0) return [`degraded: ${names(down)} ${down.length === 1 ? 'is' : 'are'} down`, false];
  return isHealthy ? ['healthy', true] : ['this member is not healthy', false];
}

/** The banner's content: what is wrong, what still works and what the user can do. Empty if no banner is needed. */
function noticeOf({ self, responds, needsLogin, hasLeader, members }: ClusterStatus): readonly (Node | string)[] {
  if (needsLogin) return [];
  if (!responds) {
    const others = members.filter(({ id, url }) => id !== self && url !== undefined);
    const links = others.map(({ name, url }) => h('a', { href: `${url}/ui${location.hash}` }, name));
    return links.length === 0
      ? []
      : ['Open the dashboard on another member: ', ...links.flatMap((link) => [link, ' '])];
  }
  if (hasLeader) return [];
  const down = members.filter(({ isDown }) => isDown);
  const needed = Math.floor(members.length / 2) + 1;
  if (members.length - down.length >= needed) return ['A leader election is in progress; writes wait until it ends.'];
  return [
    `${names(down)} ${down.length === 1 ? 'is' : 'are'} down: writes, locks and elections wait until ${needed} of the ${members.length} members are up. `,
    'Serializable reads still work and may be stale, as with ',
    h('code', {}, 'kvctl get --consistency=s'),
    '. This page shows the local state of this member.',
  ];
}

async function pollStatus(): Promise<void> {
  const forever = new AbortController().signal;
  let shownText = '';
  for (;;) {
    const status = await fetchStatus();
    const [word, isGood] = stateOf(status);
    const state = element('#state');
    if (state.textContent !== word) state.textContent = word;
    state.className = isGood ? 'good' : 'bad';
    const notice = element('#notice');
    const next = h('p', {}, ...noticeOf(status));
    // Update the banner only when it changes, because screen readers announce every update.
    const text = next.innerHTML;
    if (text !== shownText) notice.replaceChildren(...next.childNodes);
    shownText = text;
    notice.hidden = !notice.hasChildNodes();
    await pause(POLL_EVERY_MS, forever);
  }
}

addEventListener('hashchange', open);
setUpLogout(open);
onLoginNeeded(() => void promptLogin());
open();
void pollStatus();
