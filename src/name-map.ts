// A map from the names of keys, for the path of every write.
//
// A Map of V8 first enters a new string into the table of all strings, which takes several cache misses and makes work for the
// next full collection. A transaction converts each of its keys several times, so this map finds a name by its own hash.

let lastName = '';
let lastHash = computeHash(lastName);

/** FNV-1a, with a final mix so that the low bits depend on all characters. */
function computeHash(name: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return hash ^ (hash >>> 13);
}

/** One name is usually looked up in several places in a row. */
export function hashOfName(name: string): number {
  if (name !== lastName) lastHash = computeHash(name);
  lastName = name;
  return lastHash;
}

/** These fit into a small integer of V8 on every platform. */
const smallHash = (name: string): number => hashOfName(name) >> 1;

export class NameMap<V> implements Iterable<readonly [string, V]> {
  readonly #byHash = new Map<number, [name: string, value: V]>();
  /** The names whose hash another name had taken. So names that are chosen to collide cost no more than in a Map. */
  #others: Map<string, V> | undefined;

  get size(): number {
    return this.#byHash.size + (this.#others?.size ?? 0);
  }

  get(name: string): V | undefined {
    if (this.#byHash.size === 0) return this.#others?.get(name);
    const entry = this.#byHash.get(smallHash(name));
    return entry?.[0] === name ? entry[1] : this.#others?.get(name);
  }

  set(name: string, value: V): void {
    const hash = smallHash(name);
    const entry = this.#byHash.get(hash);
    if (entry?.[0] === name) entry[1] = value;
    else if (entry === undefined && this.#others?.has(name) !== true) this.#byHash.set(hash, [name, value]);
    else this.#others = (this.#others ?? new Map<string, V>()).set(name, value);
  }

  delete(name: string): void {
    const hash = smallHash(name);
    if (this.#byHash.get(hash)?.[0] === name) this.#byHash.delete(hash);
    else if (this.#others?.delete(name) === true && this.#others.size === 0) this.#others = undefined;
  }

  forEach(visit: (value: V, name: string) => void): void {
    this.#byHash.forEach((entry) => void visit(entry[1], entry[0]));
    this.#others?.forEach(visit);
  }

  /** The order is that of the insertions, except that colliding names come last. */
  [Symbol.iterator](): Iterator<readonly [string, V]> {
    return this.#others === undefined ? this.#byHash.values() : [...this.#byHash.values(), ...this.#others].values();
  }
}
