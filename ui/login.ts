// Login for clusters with authentication enabled. The token is kept until the browser tab is closed.

import { setToken, tokenFor } from './api.js';
import { h } from './dom.js';

const USER = 'user';

const button = (): HTMLElement => document.querySelector('#user') as HTMLElement;

function showUser(): void {
  const name = sessionStorage.getItem(USER);
  button().hidden = name === null;
  button().textContent = `Log out ${name}`;
}

function remember(name: string, token: string): void {
  sessionStorage.setItem(USER, name);
  setToken(token);
  showUser();
}

/** Sets up the logout button. `onLogout` is called after the user has logged out. */
export function setUpLogout(onLogout: () => void): void {
  button().addEventListener('click', () => {
    sessionStorage.removeItem(USER);
    setToken(undefined);
    showUser();
    onLogout();
  });
  showUser();
}

/** Shows the login form in `place`, and resolves after a successful login. */
export function logIn(place: HTMLElement): Promise<void> {
  return new Promise((resolve) => {
    const name = h('input', { id: 'name', autocomplete: 'username', required: '' }) as HTMLInputElement;
    const password = h('input', {
      id: 'password',
      type: 'password',
      autocomplete: 'current-password',
    }) as HTMLInputElement;
    const errorLine = h('p', { class: 'bad', role: 'alert' });
    const submit = (event: Event): void => {
      event.preventDefault();
      tokenFor(name.value, password.value).then(
        (token) => {
          remember(name.value, token);
          resolve();
        },
        (error: Error) => {
          errorLine.textContent = error.message;
          password.value = '';
        },
      );
    };
    place.replaceChildren(
      h('p', {}, 'Authentication is enabled on this cluster.'),
      h(
        'form',
        { submit, 'aria-label': 'Log in' },
        h('label', { for: 'name' }, 'Name'),
        name,
        h('label', { for: 'password' }, 'Password'),
        password,
        h('button', {}, 'Log in'),
      ),
      errorLine,
    );
    name.focus();
  });
}
