// Help and flags of the commands that work on this machine: certificates, a local cluster and the demo.

import { DEMO_OPTIONS, DEMO_SUMMARY } from '../../../../examples/dispatch/options.js';
import { atLeast, exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';
import { DEFAULT_CLUSTER_DIR } from './local-defaults.js';

export const LOCAL_GROUPS: readonly GroupSpec[] = [
  {
    path: 'certs',
    summary: 'Creates and revokes certificates for servers, members and clients',
    flags: [new Flag('dir', 'string', 'certs', 'directory of the certificates')],
    isLocal: true,
  },
  {
    path: 'cluster',
    summary: 'Runs a cluster of kvd processes on this machine',
    flags: [new Flag('dir', 'string', DEFAULT_CLUSTER_DIR, "directory of the cluster's data and logs")],
    isLocal: true,
  },
  { path: 'dispatch', summary: 'Demonstrates ride dispatch on a cluster with failures', flags: [], isLocal: true },
];

const days = (fallback: string, subject: string): Flag =>
  new Flag('days', 'count', fallback, `number of days until the ${subject} expires`);

const certs = async () => import('./certs.js');
const cluster = async () => import('./cluster.js');

export const LOCAL_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'certs ca',
    usage: 'certs ca [flags]',
    summary: 'Creates two CAs: one for clients and servers, and one for connections between members',
    description:
      'Use it for development, or if you have no CA yet. The keys of the CAs are stored unencrypted:\nkeep the directory off the servers.',
    examples: ['kvctl certs ca --dir=certs'],
    flags: [days('3650', 'CA')],
    load: async () => (await certs()).ca,
  },
  {
    path: 'certs client',
    usage: 'certs client <name> [flags]',
    args: exactly(1, 'certs client needs one argument: the name of the client'),
    summary: 'Issues a client certificate, whose name is the user name',
    examples: ['kvctl certs client alice'],
    flags: [days('365', 'certificate')],
    load: async () => (await certs()).client,
  },
  {
    path: 'certs peer',
    usage: 'certs peer <host> ... [flags]',
    args: atLeast(1, 'certs peer needs at least one host'),
    summary: "Issues a certificate for the hosts in a member's peer URLs",
    examples: ['kvctl certs peer node1.example.com 10.0.0.1'],
    flags: [days('365', 'certificate')],
    load: async () => (await certs()).peer,
  },
  {
    path: 'certs revoke',
    usage: 'certs revoke <file> ... [flags]',
    args: atLeast(1, 'certs revoke needs at least one certificate file'),
    summary: 'Adds certificates to the revocation list of their CA',
    examples: ['kvctl certs revoke certs/client-alice.pem'],
    flags: [days('3650', 'list')],
    load: async () => (await certs()).revokeFiles,
  },
  {
    path: 'certs server',
    usage: 'certs server <host> ... [flags]',
    args: atLeast(1, 'certs server needs at least one host'),
    summary: "Issues a certificate for the hosts in a member's client URLs",
    examples: ['kvctl certs server node1.example.com 10.0.0.1'],
    flags: [days('365', 'certificate')],
    load: async () => (await certs()).server,
  },
  {
    path: 'cluster add',
    usage: 'cluster add [flags]',
    summary: 'Adds a member to the running local cluster',
    flags: [],
    load: async () => (await cluster()).add,
  },
  {
    path: 'cluster cut',
    usage: 'cluster cut [flags]',
    summary: 'Cuts the link between the local regions',
    flags: [],
    load: async () => (await cluster()).changeLink('cut'),
  },
  {
    path: 'cluster heal',
    usage: 'cluster heal [flags]',
    summary: 'Restores the link between the local regions',
    flags: [],
    load: async () => (await cluster()).changeLink('heal'),
  },
  {
    path: 'cluster down',
    usage: 'cluster down [flags]',
    summary: 'Stops the local cluster and keeps its data',
    examples: ['kvctl cluster down --remove'],
    flags: [switchFlag('remove', 'also delete the directory with all data')],
    load: async () => (await cluster()).down,
  },
  {
    path: 'cluster kill',
    usage: 'cluster kill <name> [flags]',
    args: exactly(1, 'cluster kill needs one argument: the name of a member'),
    summary: 'Sends SIGKILL to a member of the local cluster, to simulate a crash',
    examples: ['kvctl cluster kill node1'],
    flags: [],
    load: async () => (await cluster()).kill,
  },
  {
    path: 'cluster logs',
    usage: 'cluster logs <name> [flags]',
    args: exactly(1, 'cluster logs needs one argument: the name of a member'),
    summary: "Prints the end of a local member's log",
    examples: ['kvctl cluster logs node1 --lines=100'],
    flags: [new Flag('lines', 'count', '20', 'number of lines to print')],
    load: async () => (await cluster()).logs,
  },
  {
    path: 'cluster restart',
    usage: 'cluster restart <name> [flags]',
    args: exactly(1, 'cluster restart needs one argument: the name of a member'),
    summary: 'Starts a member of the local cluster, after stopping it if it runs',
    flags: [],
    load: async () => (await cluster()).restart,
  },
  {
    path: 'cluster status',
    usage: 'cluster status [flags]',
    summary: 'Shows the members of the local cluster and whether they are serving',
    flags: [],
    load: async () => (await cluster()).status,
  },
  {
    path: 'cluster up',
    usage: 'cluster up [flags]',
    summary: 'Starts a local cluster, or its stopped members',
    description: [
      'The members listen on the loopback. cluster.json in the directory records them for the other commands.',
      'With --regions, each region gets a cluster in a subdirectory, the prefix REGION/, and a "region link".',
      'Web pages that are not on the loopback are refused. The cluster remembers --cors and --host-whitelist, and',
      'restarts running members to apply them. An empty value restores the default.',
    ].join('\n'),
    examples: ['kvctl cluster up --nodes=5', 'kvctl cluster up --regions=eu,us'],
    flags: [
      new Flag('nodes', 'count', '3', 'number of members of a new cluster'),
      new Flag('base-port', 'count', '0', 'first port of a new cluster; 0 picks free ports'),
      new Flag('cors', 'list', '', 'also allow the web pages of these origins; * allows all'),
      new Flag('host-whitelist', 'list', '', 'also accept these public names in the Host header; * accepts all'),
      new Flag('history', 'duration', '1h', 'how long a new cluster keeps history at most; 0 never compacts it'),
      new Flag('regions', 'list', '', 'start one cluster for each of these regions'),
      new Flag('round-trip', 'duration', '80ms', 'the delay between new regions'),
    ],
    load: async () => (await cluster()).up,
  },
  {
    path: 'dispatch demo',
    usage: 'dispatch demo [flags]',
    summary: DEMO_SUMMARY,
    examples: ['kvctl dispatch demo --seconds=120'],
    flags: DEMO_OPTIONS.map(({ name, fallback = '', help }) => new Flag(name, 'string', fallback, help)),
    load: async () => (await import('./dispatch.js')).demo,
  },
  {
    path: 'dispatch regions',
    usage: 'dispatch regions [flags]',
    summary: 'Dispatches rides in two regions with a cluster each, while the link between them is cut',
    description:
      'Authentication is enabled, and a dispatcher of each region is killed during the cut. The exit code is 1 if a\nride is not assigned exactly once, or if the regions disagree afterwards.',
    examples: ['kvctl dispatch regions --cut=20s'],
    flags: [new Flag('cut', 'duration', '1m', 'how long the link is cut')],
    load: async () => (await import('./dispatch-regions.js')).regions,
  },
];
