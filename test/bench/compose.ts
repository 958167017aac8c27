/** Times `tsctl stack config` from the bundle against `docker-compose config`, on services that share an anchor. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { dockerCompose, noDaemon } from '../compat/compose-peer.ts';
import { formatMs, quantile, type Sample } from './samples.ts';

const project = resolve(import.meta.dirname, '../..');
const rounds = 5;

function composeFile(services: number): string {
  const environment = Array.from({ length: 10 }, (_, index) => `      KEY${index}: value\n`).join('');
  const definitions = Array.from(
    { length: services },
    (_, index) => `  s${index}:\n    <<: *base\n    environment:\n${environment}`,
  );
  return `x-log: &log {driver: json-file}\nx-base: &base {image: box, logging: *log}\nservices:\n${definitions.join('')}`;
}

function measure(command: readonly string[], cwd: string, services: number): Sample {
  const env = { PATH: process.env['PATH'], HOME: cwd, TIMEFORMAT: '%3R %3U %3S', ...noDaemon };
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-c', 'time "$@"', 'bash', ...command], {
    cwd,
    env,
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  if (status !== 0 || stdout.match(/KEY9/g)?.length !== services) throw new Error(`${command[0]} failed: ${stderr}`);
  const [real = 0, user = 0, system = 0] = stderr.trim().split(/\s/).slice(-3).map(Number);
  return { ms: real * 1000, cpuMs: (user + system) * 1000 };
}

function compare(peerProgram: string, directory: string, services: number): object[] {
  writeFileSync(join(directory, 'compose.yaml'), composeFile(services));
  const samples = Array.from({ length: rounds }, () => ({
    own: measure([join(project, 'dist/tallship/bin/tsctl'), 'stack', 'config'], directory, services),
    peer: measure([peerProgram, 'config'], directory, services),
  }));
  return (['ms', 'cpuMs'] as const).map((metric) => {
    const median = (side: 'own' | 'peer'): number =>
      quantile(
        samples.map((sample) => sample[side][metric]),
        0.5,
      );
    const [own, peer] = [median('own'), median('peer')];
    return {
      services,
      time: metric === 'ms' ? 'elapsed' : 'CPU',
      tsctl: formatMs(own),
      'docker-compose': formatMs(peer),
      ratio: `${(own / peer).toFixed(2)}x`,
    };
  });
}

export function run(): readonly object[] {
  const peer = dockerCompose;
  if (peer === undefined) throw new Error('docker-compose is not installed; run test/install-programs');
  execFileSync(process.execPath, [join(project, 'deploy/bundle.ts')]);
  console.log(
    `Whole commands, including startup; median of ${rounds} alternating runs. Target at 500 services: 1.5x or less.`,
  );
  const directory = mkdtempSync(join(tmpdir(), 'ts-bench-compose-'));
  try {
    return [500, 2000].flatMap((services) => compare(peer, directory, services));
  } finally {
    rmSync(directory, { recursive: true });
  }
}
