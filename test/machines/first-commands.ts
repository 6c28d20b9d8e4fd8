// What a new user runs in the first minutes. The commands and programs come from the pages themselves.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { BLOCKS, type Block } from '../docs/blocks.js';
import { ROOT } from '../support/harness/paths.js';
import type { Machine } from './machine.js';

const README = 'README.md';
const GUIDE = 'docs/guide/getting-started.md';

function blockOf(page: string, language: string, text: string): Block {
  const found = BLOCKS.find((one) => one.id.startsWith(page) && one.language === language && one.code.includes(text));
  return found ?? expect.fail(`${page} has no ${language} block with "${text}"`);
}

/** Returns a command that the guide gives in its prose. */
function inGuide(command: string): string {
  expect(readFileSync(join(ROOT, GUIDE), 'utf8')).toContain(`\`${command}\``);
  return command;
}

/** A user who types commands, and pastes the `export` lines that they print. */
class Terminal {
  readonly #machine: Machine;
  #exports = '';

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** The command as a new terminal runs it, after the paste. */
  pasted(command: string): string {
    return `${this.#exports}\n${command}`;
  }

  /** Runs each line, and resolves to all their output. */
  async type(lines: string): Promise<string> {
    let output = '';
    for (const line of lines.trim().split('\n')) {
      output += await this.#machine.run(this.pasted(line));
      this.#exports = output.match(/^export .*$/gm)?.join('\n') ?? this.#exports;
    }
    return output;
  }
}

export async function runReadmeExample(machine: Machine): Promise<void> {
  await machine.write('example.mts', blockOf(README, 'ts', 'requestRide').code);
  expect(await new Terminal(machine).type(blockOf(README, 'sh', 'example.mts').code)).toMatch(/^ada$/m);
  await machine.run('test ! -e .hexkeep');
}

/** The README's `npm start` needs a checkout. The package has the same demo as a command. */
export async function runDemo(machine: Machine): Promise<void> {
  const flags = '--seconds=5 --cells=6 --dispatchers=2 --rate=5 --join=0';
  expect(await machine.run(`npx kvctl dispatch demo ${flags}`)).toContain('PROVEN from the history');
}

export async function runGettingStarted(machine: Machine): Promise<void> {
  const terminal = new Terminal(machine);
  const typeBlock = (text: string): Promise<string> => terminal.type(blockOf(GUIDE, 'sh', text).code);
  expect(await typeBlock('cluster up')).toContain('export KVCTL_ENDPOINTS=');
  expect(await typeBlock('put greeting')).toBe(blockOf(GUIDE, 'text', 'killed node2').code);
  expect(await terminal.type(inGuide('npx kvctl cluster restart node2'))).toContain('node2 is back');
  expect(await terminal.type(inGuide('npx kvctl dashboard'))).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/ui\n$/);

  for (const name of ['city.mts', 'worker.mts', 'call.mts'])
    await machine.write(name, blockOf(GUIDE, 'ts', `// ${name}\n`).code);
  const workers = [1, 2].map(() => machine.spawn(terminal.pasted(inGuide('node worker.mts'))));
  const pids = await Promise.all(workers.map(async (job) => (await job.prints(/worker-(\d+) is serving/))[1]));
  const owners = await typeBlock('call.mts ada');
  const [, owner] = /^.*north.*worker-(\d+)/m.exec(owners) ?? expect.fail(`north has no owner in:\n${owners}`);
  await machine.run(`kill -9 ${owner}`);
  expect(await typeBlock('# no driver')).toBe('ada\nno driver\n');

  const survivor = pids.findIndex((pid) => pid !== owner);
  await machine.run(`kill -INT ${pids[survivor]}`);
  expect(await workers[survivor]?.exited, workers[survivor]?.log).toBe(0);
  await terminal.type(inGuide('npx kvctl cluster down --remove'));
  await machine.run('test ! -e .hexkeep');
}

const CLIENT = `
import { Client } from 'hexkeep-client';
const client = new Client({ endpoints: ['127.0.0.1:2379'] });
console.log(String((await client.kv.get('greeting')).value));
client.close();
`;

/** Runs a server and its clients without any setting, also across a restart. */
export async function runPlainServer(machine: Machine): Promise<void> {
  const kvctl = (args: string): Promise<string> => machine.run(`node_modules/.bin/kvctl ${args}`);
  const whileServing = async (use: () => Promise<void>): Promise<void> => {
    const server = await machine.serve('node_modules/.bin/kvd');
    await server.job.prints(/ready to serve client requests/);
    await use();
    expect(await server.stop(), server.job.log).toBe(0);
    expect(server.job.log).not.toMatch(/"level":"(error|fatal)"/);
  };
  await whileServing(async () => {
    expect(await kvctl('put greeting İyi-günler')).toBe('OK\n');
    // This dials the URL that the member advertises. Like etcdctl, it needs localhost in the hosts file.
    if ((await machine.run('cat /etc/hosts')).includes('localhost'))
      expect(await kvctl('endpoint status --cluster')).toMatch(/^http:\/\/localhost:2379, /);
    await kvctl('snapshot save backup.db');
    expect(await kvctl('snapshot status backup.db --write-out=json')).toContain('"totalKey":');
  });
  await whileServing(async () => {
    expect(await kvctl('get greeting')).toBe('greeting\nİyi-günler\n');
    await machine.write('client.mjs', CLIENT);
    expect(await machine.run('node client.mjs')).toBe('İyi-günler\n');
  });
}
