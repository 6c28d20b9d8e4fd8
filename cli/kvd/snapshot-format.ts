import type { NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';

/** Parses --snapshot-format. Throws ConfigError. */
export function snapshotFormatOf(text: string): Pick<NodeConfig, 'snapshotFormat'> {
  if (text === 'etcd') return { snapshotFormat: text };
  if (text === 'hexkeep') return {};
  throw new ConfigError(`--snapshot-format: unknown format "${text}": write hexkeep or etcd`);
}
