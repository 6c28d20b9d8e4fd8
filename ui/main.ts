// The dashboard's entry point: shows the view that the URL selects, and keeps it and the cluster's status up to date.

import { access } from './api/access.js';
import { Denied, LoginNeeded, logOut, measureCost, onLoginNeeded, session } from './api/gateway.js';
import { refreshStatus, status, statusEvents } from './api/status.js';
import { element, h, update } from './components/dom.js';
import { note } from './components/widgets.js';
import { clock } from './model/format.js';
import { pauseMsAfter } from './model/pacing.js';
import { showHealth } from './shell/health.js';
import { promptLogin } from './shell/login.js';
import { setUpTheme } from './shell/theme.js';
import { currentUrl } from './shell/url.js';
import { type Page, pause, type View } from './shell/view.js';
import { changes } from './views/changes.js';
import { doctor } from './views/doctor.js';
import { events } from './views/events.js';
import { keys } from './views/keys.js';
import { leases } from './views/leases.js';
import { locks } from './views/locks.js';
import { metrics } from './views/metrics.js';
import { overview } from './views/overview.js';
import { partitions } from './views/partitions.js';
import { recipes } from './views/recipes.js';
import { slowRequests } from './views/slow-requests.js';
import { traffic } from './views/traffic.js';
import { usage } from './views/usage.js';

const SECTIONS: Readonly<Record<string, readonly View[]>> = {
  Cluster: [overview, doctor, metrics, events, partitions],
  Load: [slowRequests, traffic, usage],
  Data: [keys, leases, locks, recipes, changes],
};
const STATUS_EVERY_MS = 3_000;
const RETRY_MS = 3_000;

let shown: { readonly view: View; readonly place: HTMLElement } | undefined;
let shownHash = '';
let running = new AbortController();
let isLoggingIn = false;
let wasLockedOut = false;

function setMenu(isOpen: boolean): void {
  element('#menu').setAttribute('aria-expanded', String(isOpen));
  element('#side').classList.toggle('open', isOpen);
}

function showFrame(title: string, current: View | undefined): void {
  document.title = `${title} – Hexkeep`;
  update(element('h1'), title);
  update(element('#updated'));
  update(element('#failure'));
  element('#refresh').hidden = current === undefined;
  const linkTo = (view: View): HTMLElement =>
    h('li', {}, h('a', { href: `#${view.name}`, 'aria-current': view === current ? 'page' : undefined }, view.title));
  update(
    element('#views'),
    Object.entries(SECTIONS).map(([name, views]) =>
      h('div', {}, h('p', {}, name), h('ul', { 'aria-label': name }, views.map(linkTo))),
    ),
  );
  const user = session()?.user;
  element('#user').hidden = user === undefined;
  update(element('#user'), `Log out ${user}`);
}

/** Loads a view until `signal` aborts. After a failure the last content stays, because it may explain the failure. */
async function keepShowing(view: View, place: HTMLElement, isNavigation: boolean, signal: AbortSignal): Promise<void> {
  const render: Page['render'] = (...children) => {
    if (signal.aborted) return;
    const hadFocus = place.contains(document.activeElement);
    update(place, children);
    // The focused element is gone, so keyboard users would otherwise start again from the top of the page.
    if (hadFocus && !place.contains(document.activeElement)) element('h1').focus({ preventScroll: true });
    place.removeAttribute('aria-busy');
    update(element('#failure'));
    update(element('#updated'), `Updated ${clock(Date.now())}`);
  };
  // The last content would show members as up that have died since.
  if (status().isLockedOut) return render();
  const { params } = currentUrl();
  let refresh: (() => Promise<void>) | undefined;
  while (!signal.aborted) {
    const cost = measureCost();
    const statusBefore = status();
    let pauseMs = view.everyMs ?? Number.POSITIVE_INFINITY;
    try {
      refresh ??= view.open({ params, isNavigation, signal, render, access: await access() });
      await refresh();
    } catch (error) {
      if (signal.aborted || error instanceof LoginNeeded) return;
      if (error instanceof Denied)
        render(note('Your roles do not allow you to see this. They may have changed since you logged in.'));
      else {
        update(element('#failure'), `This view could not be updated: ${(error as Error).message}. Retrying …`);
        pauseMs = RETRY_MS;
      }
    }
    await pause(status() === statusBefore ? Math.max(pauseMs, pauseMsAfter(cost())) : 0, signal);
  }
}

function open(): void {
  if (isLoggingIn) return;
  const name = currentUrl().view;
  const view =
    Object.values(SECTIONS)
      .flat()
      .find((one) => one.name === name) ?? overview;
  running.abort();
  running = new AbortController();
  showFrame(view.title, view);
  const isNavigation = shown?.view === view && shownHash !== location.hash;
  shownHash = location.hash;
  // Within one view the content is updated in place, which keeps the focus and the scroll position.
  if (shown?.view !== view) {
    if (shown !== undefined) element('h1').focus({ preventScroll: true });
    shown = { view, place: h('div') };
    element('#view').replaceChildren(shown.place);
    scrollTo(0, 0);
  }
  shown.place.setAttribute('aria-busy', 'true');
  void keepShowing(view, shown.place, isNavigation, running.signal);
}

/** Replaces the view with the login form, and reopens the view after the login. */
async function logInAgain(): Promise<void> {
  if (isLoggingIn) return;
  isLoggingIn = true;
  running.abort();
  shown = undefined;
  const hasExpired = session() !== undefined;
  logOut();
  showFrame('Log in', undefined);
  await promptLogin(element('#view'), hasExpired);
  await refreshStatus();
  isLoggingIn = false;
  open();
}

/** Opens the view again when a lockout begins or ends, which also discards its requests in flight. */
function followLockout(): void {
  if (status().isLockedOut === wasLockedOut) return;
  wasLockedOut = status().isLockedOut;
  if (wasLockedOut && session() === undefined) void logInAgain();
  else open();
}

function setUpControls(): void {
  element('#refresh').addEventListener('click', open);
  element('#skip').addEventListener('click', () => element('h1').focus());
  element('#menu').addEventListener('click', () => setMenu(!element('#side').classList.contains('open')));
  element('#views').addEventListener('click', () => setMenu(false));
  element('#user').addEventListener('click', () => {
    logOut();
    // Reloading discards everything that the page has read as this user.
    location.reload();
  });
  addEventListener('keydown', ({ key }) => {
    if (key !== 'Escape' || !element('#side').classList.contains('open')) return;
    setMenu(false);
    element('#menu').focus();
  });
}

async function main(): Promise<void> {
  setUpTheme();
  setUpControls();
  showFrame('Hexkeep', undefined);
  statusEvents.addEventListener('change', showHealth);
  statusEvents.addEventListener('change', followLockout);
  onLoginNeeded(() => void logInAgain());
  await refreshStatus();
  addEventListener('hashchange', open);
  // The banner's links to other members include the current view.
  addEventListener('hashchange', showHealth);
  open();
  const forever = new AbortController().signal;
  for (;;) {
    await pause(STATUS_EVERY_MS, forever);
    // Without a login every request would fail, and would be recorded in the audit log. But the end of a lockout must show.
    if (!isLoggingIn || status().isLockedOut) await refreshStatus();
  }
}

void main();
