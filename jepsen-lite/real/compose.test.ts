import { describe, expect, it } from 'vitest';
import { Compose, type Run, runningTarget } from './compose.js';
import { runReal } from './run.js';
import { possibleFaults } from './target.js';

/** A fake Docker engine that records its commands. */
function engine(running = ['node1', 'node2', 'node3']): { run: Run; asked: string[] } {
  const commands: string[] = [];
  const run: Run = async (program, args) => {
    const line = [program, ...args].join(' ');
    commands.push(line);
    return line.includes(' ps ') ? `${running.join('\n')}\n` : '';
  };
  return { run, asked: commands };
}

const endpoints = ['127.0.0.1:2379', '127.0.0.1:22379', '127.0.0.1:32379'];
const services = ['node1', 'node2', 'node3'];

describe('a Docker Compose cluster', () => {
  it('injects faults with Compose commands', async () => {
    const { run, asked: commands } = engine();
    const compose = new Compose({ run, file: 'x.yml' });
    await compose.pause('node1');
    expect(compose.isPaused('node1')).toBe(true);
    await compose.kill('node1');
    await compose.start('node1');
    await compose.start('node2');
    expect(compose.isRunning('node1')).toBe(true);
    expect(commands).toEqual([
      'docker compose --file x.yml pause node1',
      'docker compose --file x.yml unpause node1',
      'docker compose --file x.yml kill --signal SIGKILL node1',
      'docker compose --file x.yml start node1',
    ]);
  });

  it('says which faults are possible', async () => {
    const target = await runningTarget({ endpoints, services, compose: { run: engine().run } });
    expect(possibleFaults(target)).toEqual([
      'kill',
      'killLeader',
      'killAll',
      'pause',
      'pauseLeader',
      'moveLeader',
      'compact',
    ]);
    expect(possibleFaults(await runningTarget({ endpoints }))).toEqual(['moveLeader', 'compact']);
  });

  it('resumes and restarts all services on close', async () => {
    const { run, asked: commands } = engine();
    const target = await runningTarget({ endpoints, services, compose: { run } });
    await target.processes?.pause('node1');
    await target.processes?.kill('node2');
    commands.length = 0;
    await target.close();
    expect(commands).toEqual(['docker compose unpause node1', 'docker compose start node2']);
  });

  it('rejects with the reason if Compose is unusable', async () => {
    const without =
      (word: string): Run =>
      async (program, args) => {
        if (args.includes(word)) throw new Error(`${program} ${word}: no such thing\nmore`);
        return '';
      };
    const start = (run: Run): Promise<unknown> => runningTarget({ endpoints, services, compose: { run } });
    await expect(start(without('info'))).rejects.toThrow(
      /^the Docker engine does not respond: docker info: no such thing$/,
    );
    await expect(start(without('compose'))).rejects.toThrow(/^docker compose cannot be used: /);
    await expect(start(engine(['node1']).run)).rejects.toThrow(
      'these services are not running: node2, node3; docker compose up --build --wait',
    );
    await expect(runningTarget({ endpoints: [] })).rejects.toThrow('at least one endpoint');
    await expect(runningTarget({ endpoints, services: ['node1'] })).rejects.toThrow('3 endpoints need as many');
  });

  it('rejects the run, without an anomaly, if the cluster is unreachable', async () => {
    const limits: string[] = [];
    const run = runReal({
      seconds: 1,
      seed: 1,
      workloads: [],
      clusterKind: 'compose',
      endpoints: ['127.0.0.1:1'],
      startMs: 500,
      onLimits: (why) => limits.push(...why),
    });
    await expect(run).rejects.toThrow('not every node serves within 0.5 s: 127.0.0.1:1 down');
    expect(limits).toContain('no network or disk faults: the cluster was not started by jepsen-lite');
  });
});
