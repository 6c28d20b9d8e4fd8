// Reads the flags of the slow-request log and of tracing.

import { ConfigError } from '../../src/errors.js';
import type { TracingSettings } from '../../src/net/tracing/otlp-tracer.js';
import { DEFAULT_THRESHOLDS, type SlowThresholds } from '../../src/observability/requests/slow-request-log.js';
import { VERSION } from '../../src/version.js';
import { durationFlagMs } from './duration.js';
import type { Settings } from './settings.js';
import { TRACING_FLAGS } from './tracing-flags.js';

type Name = (typeof TRACING_FLAGS)[number][0];

const MILLION = 1_000_000;
const ADDRESS = /^(?:(?:https?:\/\/)?(?:[\w.-]+|\[[\da-f:.]+\]):\d+\/?|unix:\/\/\/.+)$/i;

const textOf = (settings: Settings, name: Name): string =>
  settings.get(name) || (TRACING_FLAGS.find((flag) => flag[0] === name)?.[2] ?? '');

/** As in etcd, a duration of 0 selects the default. Throws ConfigError. */
export function slowThresholdsOf(settings: Settings): SlowThresholds {
  const ms = (name: Name): number => durationFlagMs(name, textOf(settings, name));
  return {
    requestMs: ms('warning-unary-request-duration') || DEFAULT_THRESHOLDS.requestMs,
    applyMs: ms('warning-apply-duration') || DEFAULT_THRESHOLDS.applyMs,
  };
}

/** Returns undefined unless tracing is enabled. Throws ConfigError. */
export function tracingOf(settings: Settings, memberName: string): TracingSettings | undefined {
  if (textOf(settings, 'enable-distributed-tracing') !== 'true') return undefined;
  const rate = Number(textOf(settings, 'distributed-tracing-sampling-rate'));
  if (rate < 0 || rate > MILLION) {
    throw new ConfigError(`--distributed-tracing-sampling-rate: ${rate} is not between 0 and ${MILLION} per million`);
  }
  const address = textOf(settings, 'distributed-tracing-address');
  // As in etcd, an address without a scheme is not encrypted.
  const url = address.includes('://') ? address : `http://${address}`;
  if (!ADDRESS.test(address) || !URL.canParse(url)) {
    throw new ConfigError(
      `--distributed-tracing-address: "${address}" is not an address: write host:port, https://host:port or unix:///path`,
    );
  }
  return {
    url,
    serviceName: textOf(settings, 'distributed-tracing-service-name'),
    instanceId: textOf(settings, 'distributed-tracing-instance-id') || memberName,
    version: VERSION,
    samplingRatio: rate / MILLION,
  };
}
