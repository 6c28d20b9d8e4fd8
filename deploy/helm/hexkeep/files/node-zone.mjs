// Writes a label of the pod's node to a file: node-zone.mjs NODE LABEL ACCOUNT_FOLDER FILE. After a failure the kubelet
// runs it again.

import { readFileSync, writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';

const TIMEOUT_MS = 30_000;

const [node, label, account, file] = process.argv.slice(2);
const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
const response = await fetch(`https://${isIPv6(host) ? `[${host}]` : host}:${port}/api/v1/nodes/${node}`, {
  headers: { authorization: `Bearer ${readFileSync(`${account}/token`, 'utf8')}` },
  signal: AbortSignal.timeout(TIMEOUT_MS),
});
if (!response.ok) throw new Error(`cannot read node ${node}: ${await response.text()}`);
const zone = (await response.json()).metadata.labels?.[label] ?? '';
writeFileSync(file, zone);
console.log(zone === '' ? `node ${node} has no label ${label}, so this member has no zone` : `the zone is ${zone}`);
