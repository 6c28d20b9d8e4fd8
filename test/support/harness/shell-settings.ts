// Keeps the settings of a developer's shell from the tests, and from the programs that they start. The configurations of
// vitest apply this before they start a worker, because Node.js reads some variables only at its start.

/** They configure Hexkeep, etcd or gRPC, change what Node.js prints or verifies, or point git at another repository. */
const BEHAVIOUR = [
  /^(ETCD|ETCDCTL|ETCDUTL|KVCTL|GRPC|OTEL)_/,
  /^(NO_COLOR|FORCE_COLOR|NODE_DISABLE_COLORS|DEBUG|NODE_DEBUG|NODE_NO_WARNINGS|NODE_PENDING_DEPRECATION)$/,
  /^(NODE_TLS_REJECT_UNAUTHORIZED|NOTIFY_SOCKET|UV_THREADPOOL_SIZE)$/,
  // Git sets these for its hooks, which may run the tests.
  /^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR)$/,
  /^(LANGUAGE$|LC_)/,
];

/** A download may need them. */
const NETWORK = [
  /^(https?|all|grpc|no|no_grpc)_proxy$/i,
  /^(NODE_USE_ENV_PROXY|NODE_USE_SYSTEM_CA|NODE_EXTRA_CA_CERTS|SSL_CERT_FILE|SSL_CERT_DIR)$/,
];

const LOOPBACK = ['localhost', '127.0.0.1', '127.0.0.0/8', '::1'];

function remove(env: NodeJS.ProcessEnv, patterns: readonly RegExp[]): void {
  for (const name of Object.keys(env)) if (patterns.some((pattern) => pattern.test(name))) delete env[name];
}

function resetBehaviour(env: NodeJS.ProcessEnv): void {
  remove(env, BEHAVIOUR);
  Object.assign(env, { LANG: 'C.UTF-8', TZ: 'UTC', NODE_ENV: 'test' });
}

/** For the *.test.ts files, which connect only to this machine. */
export function hideShellSettings(env: NodeJS.ProcessEnv): void {
  resetBehaviour(env);
  remove(env, NETWORK);
}

/** For the suite files, which install programs. They keep a proxy for that, but not for their own servers. */
export function hideShellSettingsExceptForDownloads(env: NodeJS.ProcessEnv): void {
  resetBehaviour(env);
  // Only gRPC reads these two. Node's own HTTP clients use a proxy only with the third.
  remove(env, [/^(grpc_proxy|no_grpc_proxy|NODE_USE_ENV_PROXY)$/]);
  if (!Object.keys(env).some((name) => /^(https?|all)_proxy$/i.test(name))) return;
  const own = (env['no_proxy'] || env['NO_PROXY'] || '').split(',').filter((host) => host !== '');
  const direct = [...new Set([...own, ...LOOPBACK])].join(',');
  // No test uses gRPC to leave the machine, and those with network namespaces have addresses besides loopback.
  Object.assign(env, { no_proxy: direct, NO_PROXY: direct, no_grpc_proxy: `0.0.0.0/0,${direct}` });
}
