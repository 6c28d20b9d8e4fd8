/**
 * What instrumented code calls as `__mutation`. It activates one mutation, and records the others that are *reached*:
 * those that would have changed a value or removed a statement. `a < b` reaches `a <= b` only if the two are equal.
 */
export class MutationSwitch {
  /** @type {number | undefined} */
  active = undefined;
  #reached = new Set();

  /** @returns {number[]} The mutations that were reached since the last call. */
  takeReached() {
    const ids = [...this.#reached];
    this.#reached.clear();
    return ids;
  }

  /** The condition is evaluated even if it is replaced, so the mutation changes nothing but its value. */
  condition(id, value, constant) {
    if (id === this.active) return constant;
    if (Boolean(value) !== constant) this.#reached.add(id);
    return value;
  }

  keeps(id) {
    this.#reached.add(id);
    return id !== this.active;
  }

  apply(id, original, mutated, ...operands) {
    if (id === this.active) return mutated(...operands);
    const value = original(...operands);
    try {
      if (!Object.is(value, mutated(...operands))) this.#reached.add(id);
    } catch {
      // Dividing a bigint by zero throws.
      this.#reached.add(id);
    }
    return value;
  }
}
