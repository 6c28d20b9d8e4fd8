// etcd's flags for the comparison of state hashes between replicas, in all their spellings.

import type { NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { durationFlagMs } from './duration.js';
import type { Settings } from './settings.js';

type CheckConfig = Pick<NodeConfig, 'initialCorruptCheck' | 'corruptCheckMs' | 'compactHashCheckMs'>;

/** The value of one gate in `--feature-gates=Name=true,Other=false`; undefined if it is not named. */
function featureGate(settings: Settings, name: string): boolean | undefined {
  const pairs = (settings.get('feature-gates') ?? '').split(',').map((pair) => pair.split('='));
  const pair = pairs.findLast(([key]) => key?.trim() === name);
  if (pair === undefined) return undefined;
  const value = pair.slice(1).join('=').trim();
  if (/^(1|t|true)$/i.test(value)) return true;
  if (/^(0|f|false)$/i.test(value)) return false;
  throw new ConfigError(`--feature-gates: write ${name}=true or ${name}=false`);
}

/** A switch that etcd 3.5 has as a flag and 3.6 as a feature gate; undefined if neither is given. */
export function flagOrGate(settings: Settings, flag: string, gate: string): boolean | undefined {
  const byGate = featureGate(settings, gate);
  if (!settings.has(flag)) return byGate;
  const byFlag = settings.get(flag) === 'true';
  if (byGate === !byFlag) throw new ConfigError(`--${flag}=${byFlag} contradicts --feature-gates=${gate}=${byGate}`);
  return byFlag;
}

/** Settings that are not given stay undefined, so the node uses its defaults. Throws ConfigError. */
export function corruptionCheckOf(settings: Settings): CheckConfig {
  const duration = (flag: string): number | undefined => {
    const text = settings.get(flag);
    return text === undefined ? undefined : durationFlagMs(flag, text);
  };
  // As in etcd, an interval of 0 selects the default; only the boolean flag or its feature gate disables this check.
  const compactMs = duration('compact-hash-check-time') || undefined;
  const checksCompactions = flagOrGate(settings, 'experimental-compact-hash-check-enabled', 'CompactHashCheck');
  return {
    initialCorruptCheck: flagOrGate(settings, 'experimental-initial-corrupt-check', 'InitialCorruptCheck'),
    corruptCheckMs: duration('corrupt-check-time'),
    compactHashCheckMs: checksCompactions === false ? 0 : compactMs,
  };
}
