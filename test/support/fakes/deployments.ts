// The settings with which common tools start etcd, for testing that kvd starts with them.

import { EXAMPLE } from './etcd-flags.js';

export interface Written {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The text of the configuration file. */
  readonly file?: string;
}

/** Turns `NAME=value` words into variables with the prefix ETCD_. */
const variables = (text: string): Record<string, string> =>
  Object.fromEntries([...text.matchAll(/(\w+)=(\S*)/g)].map(([, name, value = '']) => [`ETCD_${name}`, value]));
const flags = (text: string): string[] => text.split(/\s+/).map((word) => `--${word}`);

const DEBIAN_UNIT = variables('NAME=host1 DATA_DIR=/var/lib/etcd/default');

/** The lines of /etc/default/etcd, which templates keep with empty or default values. */
const DEFAULTS_FILE = variables(`WAL_DIR= SNAPSHOT_COUNT=100000 CORS= MAX_SNAPSHOTS=5 MAX_WALS=5 DISCOVERY= PROXY=off
  LISTEN_CLIENT_URLS=http://localhost:2379 ADVERTISE_CLIENT_URLS=http://localhost:2379 CA_FILE= CERT_FILE= KEY_FILE=
  CLIENT_CERT_AUTH=false TRUSTED_CA_FILE= CLIENT_CRL_FILE= AUTO_TLS=false PEER_CA_FILE= PEER_CERT_FILE= PEER_KEY_FILE=
  PEER_CLIENT_CERT_AUTH=false PEER_TRUSTED_CA_FILE= PEER_CRL_FILE= PEER_AUTO_TLS=false PEER_CERT_ALLOWED_CN=
  CIPHER_SUITES= DEBUG=false LOG_PACKAGE_LEVELS= FORCE_NEW_CLUSTER=false AUTH_TOKEN=simple CONFIG_FILE= UNSUPPORTED_ARCH=arm64`);

const BITNAMI: Readonly<Record<string, string>> = variables(`BASE_DIR=/opt/bitnami/etcd VOLUME_DIR=/bitnami/etcd
  BIN_DIR=/opt/bitnami/etcd/bin DATA_DIR=/bitnami/etcd/data CONF_DIR=/opt/bitnami/etcd/conf TMP_DIR=/opt/bitnami/etcd/tmp
  DEFAULT_CONF_DIR=/opt/bitnami/etcd/conf.default CONF_FILE=/opt/bitnami/etcd/conf/etcd.yaml SNAPSHOTS_DIR=/snapshots
  SNAPSHOT_HISTORY_LIMIT=1 INIT_SNAPSHOTS_DIR=/init-snapshot NEW_MEMBERS_ENV_FILE=/bitnami/etcd/data/new_member_envs
  DAEMON_USER=etcd DAEMON_GROUP=etcd ROOT_PASSWORD= CLUSTER_DOMAIN= START_FROM_SNAPSHOT=no DISASTER_RECOVERY=no ON_K8S=no
  INIT_SNAPSHOT_FILENAME= NAME= LOG_LEVEL=info LISTEN_CLIENT_URLS=http://0.0.0.0:2379 ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379
  INITIAL_CLUSTER= INITIAL_CLUSTER_STATE= LISTEN_PEER_URLS= INITIAL_ADVERTISE_PEER_URLS= INITIAL_CLUSTER_TOKEN= AUTO_TLS=false
  CERT_FILE= KEY_FILE= TRUSTED_CA_FILE= CLIENT_CERT_AUTH=false PEER_AUTO_TLS=false`);

const SERVICE_LINKS = variables(
  ['', 'BACKUP_', 'PEER_', 'CLIENT_', 'AUTH_']
    .map(
      (service) => `${service}SERVICE_HOST=10.96.0.5 ${service}SERVICE_PORT=2379 ${service}SERVICE_PORT_CLIENT=2379
        ${service}PORT=tcp://10.96.0.5:2379 ${service}PORT_2379_TCP=tcp://10.96.0.5:2379 ${service}PORT_2379_TCP_ADDR=10.96.0.5`,
    )
    .join(' '),
);

const KUBEADM = flags(`name=cp1 data-dir=/var/lib/etcd advertise-client-urls=https://10.0.0.1:2379 client-cert-auth=true
  cert-file=/pki/server.crt key-file=/pki/server.key trusted-ca-file=/pki/ca.crt initial-cluster=cp1=https://10.0.0.1:2380
  initial-advertise-peer-urls=https://10.0.0.1:2380 listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379
  listen-metrics-urls=http://0.0.0.0:2381 listen-peer-urls=https://10.0.0.1:2380 peer-cert-file=/pki/peer.crt
  peer-client-cert-auth=true peer-key-file=/pki/peer.key peer-trusted-ca-file=/pki/ca.crt snapshot-count=10000`);

const K3S = `name: cp1
data-dir: /var/lib/rancher/k3s/server/db/etcd
advertise-client-urls: https://10.0.0.1:2379
listen-client-urls: https://127.0.0.1:2379,https://10.0.0.1:2379
listen-client-http-urls: https://127.0.0.1:2382
listen-metrics-urls: http://127.0.0.1:2381
listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
client-transport-security: {cert-file: s.crt, key-file: s.key, client-cert-auth: true, trusted-ca-file: ca.crt}
peer-transport-security: {cert-file: p.crt, key-file: p.key, client-cert-auth: true, trusted-ca-file: peer-ca.crt}
socket-options: {reuse-address: true, reuse-port: true}
experimental-initial-corrupt-check: true`;

const OPENSHIFT = {
  args: [
    ...KUBEADM,
    ...flags('listen-client-urls=https://0.0.0.0:2379,unixs://10.0.0.1:0 listen-metrics-urls=https://0.0.0.0:9978'),
  ],
  env: variables(
    'DATA_DIR=/var/lib/etcd IMAGE=etcd STATIC_POD_VERSION=7 TLS_MIN_VERSION=TLS1.2 SOCKET_REUSE_ADDRESS=true',
  ),
};

const KUBESPRAY = {
  ...variables(`DATA_DIR=/var/lib/etcd NAME=etcd1 METRICS=basic PROXY=off ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379
    LISTEN_CLIENT_URLS=https://10.0.0.1:2379,https://127.0.0.1:2379 LISTEN_PEER_URLS=https://10.0.0.1:2380
    INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380 TRUSTED_CA_FILE=/ssl/ca.pem CERT_FILE=/ssl/member.pem
    KEY_FILE=/ssl/member-key.pem CLIENT_CERT_AUTH=true PEER_TRUSTED_CA_FILE=/ssl/ca.pem PEER_CERT_FILE=/ssl/member.pem
    PEER_KEY_FILE=/ssl/member-key.pem PEER_CLIENT_CERT_AUTH=True`),
  ETCDCTL_CACERT: '/ssl/ca.pem',
  ETCDCTL_CERT_FILE: '/ssl/admin.pem',
  ETCDCTL_KEY_FILE: '/ssl/admin-key.pem',
};

const FOR_PATRONI = variables(`NAME=pg1 DATA_DIR=/var/lib/etcd INITIAL_CLUSTER_TOKEN=pg ENABLE_V2=true
  LISTEN_CLIENT_URLS=https://10.0.0.1:2379,http://127.0.0.1:2379 ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379
  LISTEN_PEER_URLS=http://10.0.0.1:2380 INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380 CERT_FILE=/tls/server.crt
  KEY_FILE=/tls/server.key TRUSTED_CA_FILE=/tls/ca.crt CLIENT_CERT_AUTH=true INITIAL_ELECTION_TICK_ADVANCE=false`);

const SAMPLE_WITH_TLS = EXAMPLE.replaceAll('http://', 'https://')
  .replaceAll(' cert-file:', ' cert-file: c.pem')
  .replaceAll(' key-file:', ' key-file: k.pem');

export const DEPLOYMENTS: Readonly<Record<string, Written>> = {
  "etcd's sample file": { file: EXAMPLE },
  "etcd's sample file with certificates but no CA": { file: SAMPLE_WITH_TLS },
  "Debian's unit": { env: { ...DEBIAN_UNIT, ...DEFAULTS_FILE } },
  "Debian's unit with a file": { env: DEBIAN_UNIT, file: 'data-dir: /var/lib/etcd/default/' },
  "Debian's unit with a file that names another directory": { env: DEBIAN_UNIT, file: 'data-dir: /var/lib/etcd' },
  'a template of all variables with TLS': { env: { ...DEFAULTS_FILE, ...KUBESPRAY } },
  kubeadm: { args: KUBEADM },
  k3s: { file: K3S },
  OpenShift: OPENSHIFT,
  Kubespray: { env: KUBESPRAY },
  Bitnami: { env: BITNAMI },
  "Bitnami's first start, which creates root": { env: { ...BITNAMI, ETCD_ROOT_PASSWORD: 'sesame' } },
  'Bitnami with a file': { env: BITNAMI, file: SAMPLE_WITH_TLS.replace('data-dir:', 'data-dir: /bitnami/etcd/data') },
  "Kubernetes' service links": { env: SERVICE_LINKS },
  'a template for Patroni': { env: FOR_PATRONI },
  'a unit that passes empty variables as flags': {
    args: flags(
      'wal-dir= cert-file= key-file= trusted-ca-file= peer-trusted-ca-file= client-crl-file= cors= cipher-suites=',
    ),
  },
  "a script's own variables": {
    args: ['--data-dir=/srv/etcd'],
    env: variables(`VER=v3.6.0 DATADIR=/srv/etcd DATA=/srv DATA_DISK=/dev/sdb KEY_SIZE=2048 CERT_DIR=/ssl LOG_FILE=/log
      BACKUP_DIR=/backups BACKUP_KEEP=7 CA_CERT=/ssl/ca.pem PEER_KEY=/ssl/key.pem USER=etcd ENDPOINTS=a:2379 VAR_DIR=/var`),
  },
};
