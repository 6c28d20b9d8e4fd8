// kvd's flags for the slow-request log and for traces, as rows of its flag table. Names and defaults are etcd's.

export const TRACING_FLAGS = [
  [
    'warning-unary-request-duration',
    'duration',
    '300ms',
    'Log requests that take longer, with the time of each stage.',
  ],
  [
    'warning-apply-duration',
    'duration',
    '100ms',
    'Also log reads that take longer, and writes that take longer to apply.',
  ],
  ['enable-distributed-tracing', 'bool', 'false', 'Export OpenTelemetry traces.'],
  [
    'distributed-tracing-address',
    'string',
    'localhost:4317',
    'The collector, which receives OTLP over gRPC: host:port, https://host:port for TLS, or unix:///path.',
  ],
  ['distributed-tracing-service-name', 'string', 'etcd', 'The service.name of spans. Use the same on all members.'],
  [
    'distributed-tracing-instance-id',
    'string',
    '',
    "The service.instance.id of spans. The default is the member's name.",
  ],
  [
    'distributed-tracing-sampling-rate',
    'int',
    '0',
    "Requests to trace per million. A request with a trace context follows its caller's decision instead.",
  ],
] as const;
