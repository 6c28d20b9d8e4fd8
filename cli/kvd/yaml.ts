// Parses a configuration file as leniently as etcd does, and keeps how each value was written.

import { isScalar, parseAllDocuments, visit } from 'yaml';

/** Merge keys (`<<`) belong to YAML 1.1, which etcd reads. If a key is repeated, its last value is used. */
const OPTIONS = { uniqueKeys: false, merge: true, logLevel: 'error' } as const;

export interface Yaml {
  /** The document, with numbers, booleans and nulls resolved as in YAML 1.2. */
  readonly values: unknown;
  /** The same structure, with every scalar as its text. */
  readonly written: unknown;
}

/** Throws the parser's error. */
export function parseYaml(text: string, warn: (message: string) => void): Yaml {
  const [document, ...others] = parseAllDocuments(text, OPTIONS);
  if (document === undefined) return { values: null, written: null };
  const [error] = document.errors;
  if (error !== undefined) throw error;
  if (others.some(({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null))) {
    warn('everything after the first YAML document is ignored: remove the line "---"');
  }
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) warn(`the key "${String(key.value)}" is repeated; its last value is used`);
        seen.add(key.value);
      }
    },
  });
  const values: unknown = document.toJS();
  visit(document, {
    Scalar(role, node) {
      if (role !== 'key' && node.value !== null && node.source !== undefined) node.value = node.source;
    },
  });
  return { values, written: document.toJS() };
}
