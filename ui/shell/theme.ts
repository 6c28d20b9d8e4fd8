// The button that switches between the system's colour scheme, light and dark.

import { element } from '../components/dom.js';

const THEMES = ['system', 'light', 'dark'];
const STORED = 'theme';

/** Fires `change` when the colours change, for canvases, which do not follow the style sheet. */
export const themeEvents = new EventTarget();

export function setUpTheme(): void {
  const button = element('#theme');
  const changed = (): void => void themeEvents.dispatchEvent(new Event('change'));
  let index = Math.max(0, THEMES.indexOf(localStorage.getItem(STORED) ?? ''));
  const apply = (): void => {
    document.documentElement.style.colorScheme = index === 0 ? '' : (THEMES[index] as string);
    button.textContent = `Theme: ${THEMES[index]}`;
    changed();
  };
  button.addEventListener('click', () => {
    index = (index + 1) % THEMES.length;
    localStorage.setItem(STORED, THEMES[index] as string);
    apply();
  });
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', changed);
  apply();
}
