// The login form for clusters with authentication enabled.

import { logIn, NoLeader } from '../api/gateway.js';
import { refreshStatus } from '../api/status.js';
import { h } from '../components/dom.js';
import { card } from '../components/widgets.js';

/** Shows the form in `place`, and resolves after a successful login. */
export function promptLogin(place: HTMLElement, hasExpired: boolean): Promise<void> {
  return new Promise((resolve) => {
    const name = h('input', { id: 'name', autocomplete: 'username', autocapitalize: 'off', required: '' });
    const password = h('input', { id: 'password', type: 'password', autocomplete: 'current-password' });
    const errorLine = h('p', { class: 'error', role: 'alert' });
    const onsubmit = (event: Event): void => {
      event.preventDefault();
      logIn(name.value, password.value).then(resolve, (error: Error) => {
        if (error instanceof NoLeader) {
          errorLine.textContent = 'Logins cannot be checked without a quorum. Try again when it is back.';
          void refreshStatus();
          return;
        }
        errorLine.textContent = error.message;
        password.value = '';
        password.focus();
      });
    };
    const form = h(
      'form',
      { class: 'login', onsubmit, 'aria-label': 'Log in' },
      h('p', {}, hasExpired ? 'Your login has expired.' : 'Authentication is enabled on this cluster.'),
      h('label', { for: 'name' }, 'Name'),
      name,
      h('label', { for: 'password' }, 'Password'),
      password,
      h('button', { class: 'primary' }, 'Log in'),
      errorLine,
    );
    place.replaceChildren(h('div', { class: 'narrow' }, card(undefined, form)));
    name.focus();
  });
}
