import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { exec } from '../../deploy/lab/index.ts';
import { run } from '../../deploy/lab/run.ts';
import { makeImage } from '../../deploy/stacks/make-image.ts';
import { pushArchive } from '../../deploy/stacks/push-image.ts';
import type { DockerClient } from './docker-client.ts';
import type { Engine, Engines } from './runtime-hosts.ts';
import { withDirectory, writeArchive, writeLayer } from './runtime-images.ts';
import { quantile, type Comparison, type Sample } from './samples.ts';

type Measurement = (engines: Engines) => Promise<readonly Comparison[]>;
type Samples = Readonly<Record<Engine['name'], Sample[]>>;

const box = 'bench/box:1';
/** Ends at once when asked to, so that no grace period is measured. */
const patient = ['sh', '-c', 'trap "exit 0" TERM; while :; do sleep 3600 & wait; done'];

async function measure({ cpuMs }: Engine, work: () => Promise<unknown>): Promise<Sample> {
  const [start, cpuBefore] = [performance.now(), cpuMs()];
  await work();
  return { ms: performance.now() - start, cpuMs: cpuMs() - cpuBefore };
}

/** Both do the same work in turns, because a machine's speed drifts. The first round warms up and does not count. */
async function interleave(
  { all }: Engines,
  rounds: number,
  work: (engine: Engine, round: number) => Promise<Sample>,
): Promise<Samples> {
  const samples: Samples = { Tallship: [], Docker: [] };
  for (let round = 0; round <= rounds; round++) {
    for (const engine of all) {
      const sample = await work(engine, round);
      if (round > 0) samples[engine.name].push(sample);
    }
  }
  return samples;
}

function compare(name: string, { Tallship, Docker }: Samples, share = 0.5): Comparison {
  const of = (samples: readonly Sample[]): Sample => ({
    ms: quantile(
      samples.map(({ ms }) => ms),
      share,
    ),
    cpuMs: quantile(
      samples.map(({ cpuMs }) => cpuMs),
      share,
    ),
  });
  return { name, own: of(Tallship), peer: of(Docker) };
}

async function loadBox({ all }: Engines): Promise<void> {
  await withDirectory(async (folder) => {
    const archive = join(folder, 'box.tar');
    await makeImage({ name: box, programs: [], command: ['sh'] }, archive);
    for (const { docker } of all) await docker.follow('POST', '/images/load', createReadStream(archive));
  });
}

async function create(docker: DockerClient, command: readonly string[], hostConfig: object = {}): Promise<string> {
  const request = { Image: box, Cmd: command, HostConfig: hostConfig };
  return (await docker.call<{ Id: string }>('POST', '/containers/create', request)).Id;
}

const start = (docker: DockerClient, id: string) => docker.call('POST', `/containers/${id}/start`);
const remove = (docker: DockerClient, id: string) => docker.call('DELETE', `/containers/${id}?force=1`);

async function runOnce(docker: DockerClient): Promise<void> {
  const id = await create(docker, ['true'], { AutoRemove: true });
  const gone = docker.call('POST', `/containers/${id}/wait?condition=removed`);
  await start(docker, id);
  await gone;
}

async function measureRun(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const byApi = await interleave(engines, 60, (engine) => measure(engine, () => runOnce(engine.docker)));
  const byCommand = await interleave(engines, 40, (engine) => {
    const words = ['-H', `unix://${engine.docker.socketPath}`, 'run', '--rm', box, 'true'];
    return measure(engine, () => run(engines.client, words));
  });
  return [
    compare('run --rm of a no-op by API, p50', byApi),
    compare('run --rm of a no-op by API, p99', byApi, 0.99),
    compare('docker run --rm of a no-op, p50', byCommand),
    compare('docker run --rm of a no-op, p99', byCommand, 0.99),
  ];
}

/** What a container costs without anything around it. */
async function bareStarts({ lab, all: [own] }: Engines): Promise<Sample> {
  const count = 40;
  const prepare = `
    mkdir -p /run/bare/rootfs/bin && cd /run/bare && cp "$(command -v busybox)" rootfs/bin/true && rm -f config.json && crun spec
    sed -i 's/"terminal": true/"terminal": false/; s/"sh"/"true"/' config.json`;
  const work = `
    cd /run/bare
    for i in $(seq ${count}); do
      s=$EPOCHREALTIME; crun --cgroup-manager=cgroupfs run bare$i; e=$EPOCHREALTIME; echo $((\${e/./} - \${s/./}))
    done`;
  await exec(lab, 'h1', ['bash', '--norc', '-ec', prepare]);
  const cpuBefore = own.cpuMs();
  const microseconds = (await exec(lab, 'h1', ['bash', '--norc', '-ec', work])).trim().split('\n').map(Number);
  return { ms: quantile(microseconds, 0.5) / 1000, cpuMs: (own.cpuMs() - cpuBefore) / count };
}

async function measureStart(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const bare = await bareStarts(engines);
  const starts = await interleave(engines, 30, async (engine) => {
    const id = await create(engine.docker, patient);
    const sample = await measure(engine, () => start(engine.docker, id));
    await remove(engine.docker, id);
    return sample;
  });
  const whole = compare('start by API', starts);
  return [whole, { name: 'start by API, against a bare crun run', own: whole.own, peer: bare }];
}

async function startAndStop(docker: DockerClient): Promise<void> {
  const id = await create(docker, patient);
  await start(docker, id);
  await docker.call('POST', `/containers/${id}/stop`);
  await docker.call('DELETE', `/containers/${id}`);
}

async function measureMany(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const each = Array.from({ length: 50 });
  const inTurn = await interleave(engines, 1, (engine) =>
    measure(engine, async () => {
      for (const _ of each) await startAndStop(engine.docker);
    }),
  );
  const together = await interleave(engines, 3, (engine) =>
    measure(engine, () => Promise.all(each.map(() => startAndStop(engine.docker)))),
  );
  return [
    compare('create, start, stop, rm 50: in turn', inTurn),
    compare('create, start, stop, rm 50: at once', together),
  ];
}

async function execOnce(docker: DockerClient, id: string): Promise<void> {
  const request = { Cmd: ['true'], AttachStdout: true, AttachStderr: true };
  const { Id } = await docker.call<{ Id: string }>('POST', `/containers/${id}/exec`, request);
  await docker.read('POST', `/exec/${Id}/start`, { Detach: false, Tty: false });
  const { ExitCode } = await docker.call<{ ExitCode: number }>('GET', `/exec/${Id}/json`);
  if (ExitCode !== 0) throw new Error(`a command exited with ${ExitCode}`);
}

async function measureExec(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const ids = new Map<Engine, string>();
  for (const engine of engines.all) {
    const id = await create(engine.docker, patient);
    await start(engine.docker, id);
    ids.set(engine, id);
  }
  const samples = await interleave(engines, 50, (engine) =>
    measure(engine, () => execOnce(engine.docker, ids.get(engine) ?? '')),
  );
  for (const [{ docker }, id] of ids) await remove(docker, id);
  return [compare('exec of a no-op, p50', samples), compare('exec of a no-op, p99', samples, 0.99)];
}

async function measurePull(engines: Engines): Promise<Comparison[]> {
  const name = 'bench/large:1';
  const layers = Array.from({ length: 10 }, (_, index) => `layer-${index}`);
  const reference = await withDirectory(async (folder) => {
    for (const layer of layers) await writeLayer(folder, layer, 50_000_000);
    const archive = join(folder, 'image.tar');
    await writeArchive(folder, [{ name, layers }], archive);
    return pushArchive(engines.lab, archive, name);
  });
  const samples = await interleave(engines, 2, async (engine) => {
    // Nobody shall wait for what another has written.
    await run('sync', []);
    const path = `/images/create?fromImage=${encodeURIComponent(reference)}`;
    const sample = await measure(engine, () => engine.docker.follow('POST', path));
    await engine.docker.call('DELETE', `/images/${reference}?force=1`);
    return sample;
  });
  return [compare('pull 500 MB in 10 layers', samples)];
}

/** Twenty steps; what comes after the mark misses the cache when the mark is new. */
function renderDockerfile(mark: string): string {
  const runs = Array.from({ length: 14 }, (_, index) => `RUN echo ${index} > /data/${index}`);
  const copies = ['COPY a /data/a', 'COPY b /data/b', 'COPY a b /tmp/'];
  return [`FROM ${box}`, `ENV MARK=${mark}`, 'WORKDIR /data', ...copies, ...runs].join('\n');
}

async function measureBuild(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  return withDirectory(async (folder) => {
    const context = join(folder, 'context.tar');
    for (const name of ['a', 'b']) await writeFile(join(folder, name), name.repeat(10_000));
    const build = (engine: Engine): Promise<Sample> =>
      measure(engine, () => engine.docker.follow('POST', '/build?t=bench/built:1', createReadStream(context)));
    const cached: Samples = { Tallship: [], Docker: [] };
    const cold = await interleave(engines, 3, async (engine, round) => {
      await writeFile(join(folder, 'Dockerfile'), renderDockerfile(`${engine.name}-${round}`));
      await run('tar', ['-C', folder, '-cf', context, 'Dockerfile', 'a', 'b']);
      const sample = await build(engine);
      cached[engine.name].push(await build(engine));
      return sample;
    });
    return [compare('build of 20 steps, cold', cold), compare('build of 20 steps, cached', cached)];
  });
}

const entries = 1000;

async function measureLists(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  await withDirectory(async (folder) => {
    await writeLayer(folder, 'layer', 100_000);
    const images = Array.from({ length: entries }, (_, index) => ({ name: `bench/many:${index}`, layers: ['layer'] }));
    const archive = join(folder, 'images.tar');
    await writeArchive(folder, images, archive);
    for (const { docker } of engines.all) await docker.follow('POST', '/images/load', createReadStream(archive));
  });
  for (const { docker } of engines.all) {
    for (let left = entries; left > 0; left -= 10) {
      await Promise.all(Array.from({ length: 10 }, () => create(docker, ['true'])));
    }
  }
  const list = (path: string) =>
    interleave(engines, 15, (engine) =>
      measure(engine, async () => {
        const { length } = await engine.docker.call<readonly object[]>('GET', path);
        if (length < entries) throw new Error(`${path} shows ${length} entries, not ${entries}`);
      }),
    );
  return [
    compare(`ps with ${entries} containers`, await list('/containers/json?all=1')),
    compare(`images with ${entries} images`, await list('/images/json')),
  ];
}

async function measureLogs(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const lines = 500_000;
  const read: Samples = { Tallship: [], Docker: [] };
  const written = await interleave(engines, 3, async (engine) => {
    const { name, docker } = engine;
    const id = await create(docker, ['sh', '-c', `yes ${'0123456789'.repeat(10)} | head -n ${lines}`]);
    const sample = await measure(engine, async () => {
      await start(docker, id);
      await docker.call('POST', `/containers/${id}/wait`);
    });
    const readBack = await measure(engine, async () => {
      const { length } = await docker.read('GET', `/containers/${id}/logs?stdout=1`);
      if (length < lines * 101) throw new Error(`the log of ${name} has only ${length} bytes`);
    });
    read[name].push(readBack);
    await remove(docker, id);
    return sample;
  });
  return [compare('log 500,000 lines of 100 bytes', written), compare('read them again', read)];
}

export const measurements: Readonly<Record<string, Measurement>> = {
  run: measureRun,
  start: measureStart,
  many: measureMany,
  exec: measureExec,
  pull: measurePull,
  build: measureBuild,
  lists: measureLists,
  logs: measureLogs,
};
