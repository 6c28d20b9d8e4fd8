// The dialog that creates, edits or deletes one key. Only a click opens it, so no link can prepare a write. It lies outside
// the view, so a refresh does not discard what the user has typed.

import { type Access, mayEdit } from '../api/access.js';
import { Denied, LoginNeeded } from '../api/gateway.js';
import { type KeyValue, writeIfUnchanged } from '../api/kv.js';
import { type Child, h } from '../components/dom.js';
import { diffBlock, valueBlock } from '../components/value.js';
import { footnote, toolbar } from '../components/widgets.js';
import { type Bytes, decode, fromBase64, parseText, textOf, utf8Of } from '../model/bytes.js';
import { formatOf } from '../model/values.js';
import { go } from '../shell/url.js';

function failureText(error: Error): string {
  if (error instanceof Denied) return 'Your roles do not allow this change.';
  if (error instanceof LoginNeeded) return 'Your login has expired. Copy your text, cancel, and log in again.';
  return `The change was not confirmed: ${error.message}. You can safely try again, because the revision is checked.`;
}

/** Steps: editing, which a deletion skips; confirming; writing. */
class KeyEditor {
  readonly #dialog = h('dialog', { class: 'card editor', 'aria-labelledby': 'editor-title' });
  readonly #key = h('input', { id: 'editor-key', required: '', spellcheck: 'false', autocapitalize: 'off' });
  readonly #value = h('textarea', { id: 'editor-value', rows: 12, spellcheck: 'false', autocapitalize: 'off' });
  readonly #access: Access;
  /** A text area cannot hold binary data, and drops carriage returns. */
  readonly #isEscaped: boolean;
  /** Undefined for a new key. Invariant: a write replaces only the version that its confirmation has shown. */
  #base: KeyValue | undefined;
  /** An earlier attempt may have been applied. */
  #isUncertain = false;

  constructor(access: Access, key: Bytes, base: KeyValue | undefined) {
    const value = fromBase64(base?.value);
    this.#access = access;
    this.#base = base;
    this.#isEscaped = formatOf(value) === 'binary' || value.includes('\r');
    this.#key.value = textOf(key);
    this.#key.readOnly = base !== undefined;
    this.#value.value = this.#isEscaped ? textOf(value) : (decode(value) ?? '');
    this.#dialog.addEventListener('close', () => this.#dialog.remove());
    // Escape during a write would hide its outcome.
    this.#dialog.addEventListener('cancel', (event) => {
      if (this.#dialog.querySelector('button:disabled') !== null) event.preventDefault();
    });
    document.body.append(this.#dialog);
    this.#dialog.showModal();
  }

  #show(title: string, problem: string | undefined, content: Child, buttons: Child, submit: () => void): void {
    const onsubmit = (event: Event): void => {
      event.preventDefault();
      submit();
    };
    const heading = h('h2', { id: 'editor-title', tabindex: -1 }, title);
    const cancel = h('button', { type: 'button', onclick: () => this.#dialog.close() }, 'Cancel');
    const alert = problem !== undefined && h('p', { class: 'error', role: 'alert' }, problem);
    this.#dialog.replaceChildren(h('form', { onsubmit }, heading, alert, content, toolbar(buttons, cancel)));
    // With the focus on a button, a repeated Enter would skip the confirmation.
    heading.focus();
  }

  edit(problem?: string): void {
    const fields = [
      h('label', { for: this.#key.id }, 'Key'),
      this.#key,
      h('label', { for: this.#value.id }, 'Value'),
      this.#value,
      this.#isEscaped && footnote('This value is not plain text. Write a byte as \\xNN, and a backslash as \\\\.'),
    ];
    const review = (): void => {
      const [key, text] = [parseText(this.#key.value), this.#value.value];
      if (mayEdit(this.#access, key)) this.confirm(key, this.#isEscaped ? parseText(text) : utf8Of(text));
      else this.edit('Your roles do not allow you to read and write this key.');
    };
    const title = this.#base === undefined ? 'New key' : 'Edit the key';
    this.#show(title, problem, fields, h('button', { class: 'primary' }, 'Review'), review);
    (this.#key.readOnly ? this.#value : this.#key).focus();
  }

  /** An undefined `value` deletes the key. */
  confirm(key: Bytes, value: Bytes | undefined, problem?: string): void {
    const base = this.#base;
    const before = fromBase64(base?.value);
    const isEdit = base !== undefined && value !== undefined;
    const verb = isEdit ? 'Save' : base === undefined ? 'Create' : 'Delete';
    const breaksJson = isEdit && formatOf(before) === 'JSON' && formatOf(value) !== 'JSON';
    const content = [
      h('p', {}, h('code', {}, textOf(key))),
      isEdit ? diffBlock(before, value) : valueBlock(value ?? before),
      breaksJson && h('p', { class: 'error' }, 'The value is no longer a JSON object or array.'),
      footnote(
        `This takes effect only if the key ${base === undefined ? 'does not exist' : `is still at revision ${base.mod_revision}`}.`,
        base?.lease !== undefined &&
          (isEdit ? ' It keeps its lease.' : ' It has a lease, so a program may be using it.'),
      ),
    ];
    // The second click of a double click was aimed at the previous step.
    const onclick = (event: Event): void => {
      if ((event as MouseEvent).detail > 1) event.preventDefault();
    };
    const buttons = [
      h('button', { class: value === undefined ? 'danger' : 'primary', onclick }, verb),
      value !== undefined && h('button', { type: 'button', onclick: () => this.edit() }, 'Back'),
    ];
    this.#show(`${verb} this key?`, problem, content, buttons, () => void this.#write(key, value));
  }

  async #write(key: Bytes, value: Bytes | undefined): Promise<void> {
    for (const button of this.#dialog.querySelectorAll('button')) button.disabled = true;
    try {
      const { succeeded, current } = await writeIfUnchanged(key, value, this.#base);
      const isAsWanted =
        value === undefined
          ? current === undefined
          : this.#isUncertain && current !== undefined && fromBase64(current.value) === value;
      if (!succeeded && !isAsWanted) return this.#conflict(key, value, current);
      this.#dialog.close();
      go('keys', { key: textOf(key) });
    } catch (error) {
      this.#isUncertain = true;
      this.confirm(key, value, failureText(error as Error));
    }
  }

  #conflict(key: Bytes, value: Bytes | undefined, current: KeyValue | undefined): void {
    if (!this.#key.readOnly) {
      this.edit('This key already exists, so it was left as it is.');
      return;
    }
    const losesLease = current === undefined && this.#base?.lease !== undefined;
    const advice = losesLease ? 'It had a lease, and would now be created without one.' : 'Review your change again.';
    this.#base = current;
    const change = current === undefined ? 'deleted' : 'changed';
    const problem = `The key has been ${change} since you opened it, so it was left as it is. ${advice}`;
    if (value === undefined) this.confirm(key, value, problem);
    else this.edit(problem);
  }
}

export const createButton = (access: Access, prefix: Bytes): Child =>
  access.editable.length > 0 &&
  h('button', { onclick: () => new KeyEditor(access, prefix, undefined).edit() }, 'New key');

export function editButtons(access: Access, kv: KeyValue): Child {
  const key = fromBase64(kv.key);
  if (!mayEdit(access, key)) return undefined;
  return [
    h('button', { onclick: () => new KeyEditor(access, key, kv).edit() }, 'Edit'),
    h('button', { onclick: () => new KeyEditor(access, key, kv).confirm(key, undefined) }, 'Delete'),
  ];
}
