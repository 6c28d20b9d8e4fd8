// Parses a configuration file as leniently as etcd does, and keeps how each value was written.

import { type Document, isNode, isPair, isScalar, parseAllDocuments, visit } from 'yaml';

/** Merge keys (`<<`) belong to YAML 1.1, which etcd reads. If a key is repeated, its last value is used. */
const OPTIONS = { uniqueKeys: false, merge: true, logLevel: 'error' } as const;

export interface Yaml {
  /** The document, with numbers, booleans and nulls resolved as in YAML 1.2. */
  readonly values: unknown;
  /** The same structure, with every scalar as its text. */
  readonly written: unknown;
}

export interface YamlFile extends Yaml {
  /** What `values` lacks, each part as a document: the earlier values of repeated keys, and the later documents. */
  readonly dropped: readonly unknown[];
  /** The top-level keys whose values other keys include through an alias. */
  readonly templates: ReadonlySet<string>;
}

/** Returns the values that a repeated key replaces. */
function replacedIn(document: Document, warn: (message: string) => void): unknown[] {
  const replaced: unknown[] = [];
  visit(document, {
    Map(_, { items }, ancestors) {
      const parents = ancestors.filter(isPair).map(({ key }) => String(key));
      const seen = new Map<unknown, unknown>();
      for (const { key, value } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value)) {
          warn(`the key "${String(key.value)}" is repeated; its last value is used`);
          const earlier = seen.get(key.value);
          const leaf: unknown = isNode(earlier) ? earlier.toJS(document) : earlier;
          replaced.push([...parents, String(key.value)].reduceRight((inner, name) => ({ [name]: inner }), leaf));
        }
        seen.set(key.value, value);
      }
    },
  });
  return replaced;
}

function templatesIn(document: Document): Set<string> {
  const templates = new Set<string>();
  const keysByAnchor = new Map<string, string>();
  visit(document, {
    Value(_, { anchor }, ancestors) {
      const top = ancestors.find(isPair);
      if (anchor !== undefined && top !== undefined) keysByAnchor.set(anchor, String(top.key));
    },
    Alias(_, { source }) {
      const key = keysByAnchor.get(source);
      if (key !== undefined) templates.add(key);
    },
  });
  return templates;
}

/** Throws the parser's error. */
export function parseYaml(text: string, warn: (message: string) => void): YamlFile {
  const [document, ...others] = parseAllDocuments(text, OPTIONS);
  if (document === undefined) return { values: null, written: null, dropped: [], templates: new Set() };
  const [error] = document.errors;
  if (error !== undefined) throw error;
  if (others.some(({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null))) {
    warn('everything after the first YAML document is ignored: remove the line "---"');
  }
  const values: unknown = document.toJS();
  const dropped = [...replacedIn(document, warn), ...others.map((other): unknown => other.toJS())];
  const templates = templatesIn(document);
  visit(document, {
    Scalar(role, node) {
      if (role !== 'key' && node.value !== null && node.source !== undefined) node.value = node.source;
    },
  });
  return { values, written: document.toJS(), dropped, templates };
}
