// Makes the screenshots of docs/guide/troubleshooting.md. It starts a cluster, and runs a workload until the charts are
// filled. Needs a build and Debian's chromium.
//
//   node scripts/dashboard-screenshots.mjs [--minutes N]
//   node scripts/dashboard-screenshots.mjs --serve        only runs the cluster and the workload, for work on ui/
import { randomBytes, randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { PartitionsService } from '../dist/proto/gen/hexkeep.js';
import { Client } from '../dist/src/client/index.js';
import { Cluster } from '../dist/test/support/harness/cluster.js';

const { values: options } = parseArgs({
  options: { minutes: { type: 'string', default: '4.7' }, serve: { type: 'boolean', default: false } },
});
const SERVICES = ['checkout', 'payments', 'search', 'dispatch', 'notifications'];
const CELLS = ['871e064c8ffffff', '871e064c9ffffff', '871e064cbffffff', '871e064ddffffff'];
const WIDTH = 1_280;

const pick = (items) => items[randomInt(items.length)];
const ignore = () => {};

async function putAll(client, count, keyOf, bytes) {
  for (let first = 0; first < count; first += 100) {
    const keys = Array.from({ length: Math.min(100, count - first) }, (_, i) => keyOf(first + i));
    await Promise.all(keys.map((key) => client.kv.put(key, randomBytes(bytes / 2).toString('hex'))));
  }
}

async function fill(root) {
  for (const name of SERVICES)
    await root.kv.putJson(`config/${name}`, { replicas: 3, timeoutMs: 2_000, retries: 2, regions: ['eu-west'] });
  await root.kv.put('config/tls/session-ticket', randomBytes(96));
  await putAll(root, 900, (i) => `registry/pods/${['prod', 'prod', 'staging'][i % 3]}/pod-${i}`, 1_200);
  await putAll(root, 400, (i) => `registry/events/prod/event-${i}`, 600);
  await putAll(root, 120, (i) => `registry/nodes/node-${i}`, 3_000);
  await putAll(root, 600, (i) => `orders/${['open', 'shipped', 'shipped'][i % 3]}/${10_000 + i}`, 400);
  await putAll(root, 40, (i) => `reports/2026/day-${i}`, 60_000);
  for (const [i, host] of ['dispatcher-a', 'dispatcher-b', 'dispatcher-c'].entries()) {
    const session = await root.lease.session(30 * (i + 1));
    for (const name of SERVICES.slice(i))
      await root.kv.put(`services/${name}/${host}`, `10.0.${i}.7:8080`, { lease: session.lease });
    // Whether they lead or wait, the candidates stay until the script ends.
    for (const cell of CELLS.slice(0, 2 + i))
      root.election.campaign(`cells/${cell}/leader`, host, session).catch(ignore);
    root.lock.acquire('locks/schema-migration', session).catch(ignore);
    root.lock.acquire('locks/price-list', session, { shared: true }).catch(ignore);
    root.semaphore.acquire('locks/report-workers', 2, session).catch(ignore);
    await sleep(1_000);
  }
}

const USERS = { checkout: ['orders/', 'config/'], scheduler: ['registry/'], reporting: ['reports/'] };

async function addUsers(client) {
  await client.users.add('root', 'root');
  await client.users.grantRole('root', 'root');
  for (const [name, prefixes] of Object.entries(USERS)) {
    await client.users.add(name, name);
    await client.roles.add(name);
    for (const prefix of prefixes) await client.roles.grant(name, 'readwrite', { prefix });
    await client.users.grantRole(name, name);
  }
  await client.users.enable();
}

/** Repeats `request` at a rate that rises and falls around `perSecond`. */
async function repeat(perSecond, periodMs, request) {
  for (;;) {
    request().catch(ignore);
    await sleep(1_000 / (perSecond * (1 + 0.5 * Math.sin((2 * Math.PI * Date.now()) / periodMs))));
  }
}

function startWorkload(clientOf) {
  const [checkout, scheduler, reporting] = Object.keys(USERS).map(clientOf);
  repeat(14, 170_000, () => checkout.kv.get(`config/${pick(['checkout', 'checkout', 'payments'])}`));
  repeat(6, 110_000, () =>
    checkout.kv.put(`orders/open/${10_000 + 3 * randomInt(200)}`, randomBytes(200).toString('hex')),
  );
  repeat(8, 230_000, () => scheduler.kv.get(`registry/pods/prod/pod-${3 * randomInt(300)}`));
  repeat(4, 140_000, () => scheduler.kv.put(`registry/nodes/node-${randomInt(8)}`, randomBytes(1_500).toString('hex')));
  repeat(2, 90_000, () => reporting.kv.get(`reports/2026/day-${randomInt(40)}`));
  repeat(1, 200_000, () => reporting.kv.put('reports/last-run', new Date().toISOString()));
}

/** Gives the history, the timeline and the slow-request log something to show. */
async function causeIncidents(cluster, root) {
  const payments = { replicas: 3, timeoutMs: 2_000, retries: 2, regions: ['eu-west'] };
  for (const change of [{ replicas: 5 }, { retries: 4 }, { timeoutMs: 750, regions: ['eu-west', 'us-east'] }]) {
    await root.kv.putJson('config/payments', Object.assign(payments, change));
    await sleep(2_000);
  }
  cluster.members[1].pause();
  await sleep(600);
  cluster.members[1].resume();
}

async function photograph(origin) {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-background-networking', ...(process.getuid?.() === 0 ? ['--no-sandbox'] : [])],
  });
  const page = await browser.newPage();
  await page.goto(`${origin}/ui`);
  await page.getByLabel('Name').fill('root');
  await page.getByLabel('Password').fill('root');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  const shoot = async (name, url, selector, height) => {
    await page.setViewportSize({ width: WIDTH, height });
    await page.goto(`${origin}/ui#${url}`);
    await page.locator(selector).first().waitFor();
    await page.mouse.move(0, 0);
    await sleep(1_000);
    await page.screenshot({ path: join('docs', 'images', `dashboard-${name}.png`) });
  };
  await shoot('overview', 'overview', 'canvas', 1_000);
  await shoot('keys', 'keys?key=config/payments&show=diff', 'ins', 880);
  await browser.close();
}

const cluster = await Cluster.start({
  kind: 'hexkeep',
  flags: ['--auto-split=false', '--gather-leaders=false', '--auto-compaction-retention=1h'],
});
const doneAtMs = Date.now() + 60_000 * Number(options.minutes);
const origin = `http://${cluster.endpoints[0]}`;
const clientOf = (user, i = 0) =>
  new Client({ endpoints: [cluster.endpoints[i]], credentials: { username: user, password: user } });
for (const [i, from] of [1, 1, 2, 3].entries())
  await cluster.caller(cluster.members[0]).unary(PartitionsService.split, { from, to: i + 2 }, 60_000);
await addUsers(new Client({ endpoints: cluster.endpoints }));
const root = clientOf('root');
await fill(root);
startWorkload(clientOf);
await causeIncidents(cluster, root);
if (options.serve) {
  console.log(`${origin}/ui (log in as root, ${Object.keys(USERS).join(', ')}; the password is the name)`);
} else {
  await sleep(Math.max(0, doneAtMs - Date.now()));
  await photograph(origin);
  await cluster.close();
  // The clients would retry forever.
  process.exit(0);
}
