/** Compares the downtime of `volume move` with stopping the service, streaming a tar archive and starting it again. */
import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { formatMs } from './samples.ts';

/** `files`: 1% of many 1 MiB files change. `single-file`: 1% of one large file changes, in scattered 1 MiB pieces. */
export const parts: readonly string[] = ['files', 'single-file'];

const project = resolve(import.meta.dirname, '../..');
const mebibytes = Number(process.env['TALLSHIP_BENCH_MIB'] ?? 2048);
const image = { name: 'bench/box:1', programs: [], command: ['sh'], exposedPorts: [] };
const timeoutMs = 20 * 60_000;

/** All changes come just before the stop, so that no live pass can copy them. Lab hosts share one clock. */
function serviceScript(layout: string): string {
  const target = layout === 'files' ? 'of=part$i' : 'of=part seek=$i';
  const write = (every: number): string =>
    `for i in $(seq 0 ${every} ${mebibytes - 1}); do dd if=/dev/urandom ${target} bs=1M count=1 iflag=fullblock conv=notrunc status=none; done`;
  return `cd /data; stop() { ${write(100)}; cat /proc/uptime >stopped; rm started; exit; }; trap stop TERM
    [ -e stopped ] || { ${write(1)}; }; cat /proc/uptime >started; sleep 99999 & wait`;
}

async function compare(hosts: lab.Lab, layout: string): Promise<object> {
  const sh = (script: string, ...args: string[]): Promise<string> =>
    lab.exec(hosts, 'h1', ['bash', '--norc', '-eo', 'pipefail', '-c', script, 'bash', ...args], { timeoutMs });
  const started = 'until tsctl task exec db test -s /data/started; do sleep 1; done';
  const downtimeMs = async (script: string): Promise<number> => {
    await sh(`sync -f /var/lib/tallship; ${script}; ${started}`);
    const stamps = await sh('tsctl task exec db cat /data/stopped /data/started');
    const [from = NaN, until = NaN] = stamps.split('\n').map(Number.parseFloat);
    return (until - from) * 1000;
  };
  await sh(
    `tsctl --node h3 pull "$1"; tsctl --node h2 run --rm -v ${layout}:/data "$1" touch /data/here
    tsctl service create --name db --mount source=${layout},target=/data "$1" sh -c "$2"; ${started}`,
    `${lab.registryAddress}/${image.name}`,
    serviceScript(layout),
  );
  const own = await downtimeMs(`tsctl volume move ${layout} h3`);
  await sh(`tsctl --node h2 volume rm ${layout}`);
  const peer = await downtimeMs(`tsctl service scale -d db=0
    while [ -n "$(tsctl --node h3 ps -q)" ]; do :; done
    tsctl --node h3 volume backup ${layout} | tsctl --node h2 volume restore ${layout}
    until tsctl volume adopt ${layout} h2; do :; done; tsctl service scale -d db=1`);
  await sh(`tsctl service rm db; for h in h2 h3; do until tsctl --node $h volume rm ${layout}; do sleep 1; done; done`);
  return { layout, 'volume move': formatMs(own), 'stop, copy, start': formatMs(peer), ratio: (own / peer).toFixed(2) };
}

export async function run(chosen: readonly string[]): Promise<object[]> {
  execFileSync(process.execPath, [join(project, 'deploy/bundle.ts')]);
  const programs = join(project, 'dist/tallship/bin');
  const hosts = lab.describeLab({ name: 'bench-move', hostCount: 3, managerCount: 1, programs }, undefined);
  console.log(
    `Downtime for ${mebibytes} MiB (TALLSHIP_BENCH_MIB) with 1% changed. Target at 2048 MiB: a ratio of 0.2 or less.`,
  );
  await lab.down(hosts);
  try {
    await lab.up(hosts, 'agent');
    await lab.formCluster(hosts);
    await pushImage(hosts, image);
    const results: object[] = [];
    for (const layout of chosen.length === 0 ? parts : chosen) results.push(await compare(hosts, layout));
    return results;
  } finally {
    await lab.down(hosts);
  }
}
