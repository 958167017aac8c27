import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { exec, registryAddress } from '../../deploy/lab/index.ts';
import { run } from '../../deploy/lab/run.ts';
import { makeImage } from '../../deploy/stacks/make-image.ts';
import { pushArchive } from '../../deploy/stacks/push-image.ts';
import { idleCommand, type DockerClient } from './docker-client.ts';
import { peerFile } from './newest-peers.ts';
import type { Engine, Engines } from './runtime-hosts.ts';
import { withDirectory, writeArchive, writeLayer } from './runtime-images.ts';
import { quantile, type Comparison, type Sample } from './samples.ts';

type Measurement = (engines: Engines) => Promise<readonly Comparison[]>;
type Samples = Readonly<Record<Engine['name'], Sample[]>>;

const box = `${registryAddress}/bench/box:1`;
/** The kernel cleans up after a container in the background, which must not slow down the next one. */
const pauseMs = 100;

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
    for (const engine of round % 2 === 0 ? all : all.toReversed()) {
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

async function create(docker: DockerClient, command: readonly string[]): Promise<string> {
  const request = { Image: box, Cmd: command, HostConfig: {} };
  return (await docker.call<{ Id: string }>('POST', '/containers/create', request)).Id;
}

const start = (docker: DockerClient, id: string) => docker.call('POST', `/containers/${id}/start`);
const remove = (docker: DockerClient, id: string) => docker.call('DELETE', `/containers/${id}?force=1`);

/** Requests that make the daemon do next to nothing: an upper bound of the client's share in the other rows. */
async function measureClient(engines: Engines): Promise<Comparison[]> {
  const byApi = await interleave(engines, 200, (engine) => measure(engine, () => engine.docker.read('GET', '/_ping')));
  const byCommand = await interleave(engines, 10, (engine) =>
    measure(engine, () => run(engines.client, ['-H', `unix://${engine.docker.socketPath}`, 'volume', 'ls'])),
  );
  return [compare('client overhead: ping by API', byApi), compare('client overhead: docker volume ls', byCommand)];
}

async function measureRun(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  const byApi = await interleave(engines, 60, (engine) => measure(engine, () => engine.docker.runAndRemove(box)));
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

const prepareBare = `
  mkdir -p /run/bare/rootfs/bin && cd /run/bare && cp "$(command -v busybox)" rootfs/bin/true && rm -f config.json && crun spec
  sed -i 's/"terminal": true/"terminal": false/; s/"sh"/"true"/' config.json`;

/**
 * Two runs of crun without network, image or seccomp: one after the same pause as the engines get, and one straight after it.
 * The second can be faster, because the first move into a cgroup after a pause may wait for an RCU grace period.
 */
async function runBare({ lab }: Engines): Promise<Sample[]> {
  const script = `cd /run/bare; TIMEFORMAT='%3R %3U %3S'; sleep ${pauseMs / 1000}
    for name in first second; do time crun --cgroup-manager=cgroupfs run $name; done 2>&1`;
  const lines = (await exec(lab, 'h1', ['bash', '--norc', '-ec', script])).trim().split('\n');
  return lines.map((line) => {
    const [real = 0, user = 0, system = 0] = line.split(' ').map(Number);
    return { ms: real * 1000, cpuMs: (user + system) * 1000 };
  });
}

async function measureStart(engines: Engines): Promise<Comparison[]> {
  await loadBox(engines);
  await exec(engines.lab, 'h1', ['sh', '-ec', prepareBare]);
  const bare: Sample[][] = [];
  const starts = await interleave(engines, 30, async (engine) => {
    if (engine.name === 'Tallship') bare.push(await runBare(engines));
    const id = await create(engine.docker, idleCommand);
    await sleep(pauseMs);
    const sample = await measure(engine, () => start(engine.docker, id));
    await remove(engine.docker, id);
    return sample;
  });
  const againstBare = ['crun run', 'back-to-back crun run'].map((name, index) =>
    compare(`start by API, against ${name}`, { ...starts, Docker: bare.flatMap((runs) => runs[index] ?? []) }),
  );
  return [compare('start by API', starts), ...againstBare];
}

async function startAndStop(docker: DockerClient): Promise<void> {
  const id = await create(docker, idleCommand);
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
    const id = await create(engine.docker, idleCommand);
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
    for (const name of ['a', 'b']) await writeFile(join(folder, name), name.repeat(10_000));
    // Runs on the engine's host, which has no route to a public registry.
    const buildx = ({ host, socket }: Engine, ...args: readonly string[]): Promise<string> => {
      const environment = [`DOCKER_HOST=unix://${socket}`, 'DOCKER_CONFIG=/run/docker-client'];
      return exec(engines.lab, host, [
        'env',
        ...environment,
        peerFile('usr/libexec/docker/cli-plugins/docker-buildx'),
        ...args,
      ]);
    };
    console.log(`Both build through ${(await buildx(engines.all[1], 'version')).trim()}; Docker uses BuildKit.`);
    const overhead = await interleave(engines, 3, (engine) => measure(engine, () => buildx(engine, 'inspect')));
    const build = (engine: Engine): Promise<Sample> =>
      measure(engine, () => buildx(engine, 'build', '-t', `${registryAddress}/bench/built:1`, folder));
    const cached: Samples = { Tallship: [], Docker: [] };
    const cold = await interleave(engines, 3, async (engine, round) => {
      await writeFile(join(folder, 'Dockerfile'), renderDockerfile(`${engine.name}-${round}`));
      const sample = await build(engine);
      cached[engine.name].push(await build(engine));
      return sample;
    });
    return [
      compare('build of 20 steps, cold', cold),
      compare('build of 20 steps, cached', cached),
      compare('client overhead: buildx inspect', overhead),
    ];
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
  client: measureClient,
  run: measureRun,
  start: measureStart,
  many: measureMany,
  exec: measureExec,
  pull: measurePull,
  build: measureBuild,
  lists: measureLists,
  logs: measureLogs,
};
