// Parses the `traceparent` header of W3C Trace Context (section 3.2).

export interface Parent {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

/** Versions after 00 may append fields. */
const TRACEPARENT = /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-|$)/;

/** Returns undefined for an invalid header, which a receiver must treat as absent. */
export function parseTraceparent(header: string): Parent | undefined {
  const [, version, traceId, spanId = '', flags = '', more] = TRACEPARENT.exec(header) ?? [];
  if (traceId === undefined || (version === '00' && more !== '')) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}
