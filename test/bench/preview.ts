/** Times the start of a preview on a large replicated volume beside one on a small volume, while their services keep writing. */
import assert from 'node:assert/strict';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';

export const options: readonly string[] = ['rounds', 'mib'];

const image = { name: 'bench/writer:1', programs: [], command: ['sh'] };
const fileMebibytes = 10;
const writer = 'trap exit TERM; echo started >>/data/log; while :; do echo row >>/data/log; sleep 0.1 & wait; done';
const pathOf = (stack: string): string => `/var/lib/tallship/volumes/${stack}_data/_data`;

interface Side {
  readonly name: string;
  readonly mebibytes: number;
}

function sh(hosts: lab.Lab, script: string): Promise<string> {
  return lab.exec(hosts, 'h1', ['bash', '--norc', '-eo', 'pipefail', '-c', script], { timeoutMs: 30 * 60_000 });
}

/** The pool grows only ahead of a container's writes, so the service fills its own volume. */
async function deployOriginal(hosts: lab.Lab, { name, mebibytes }: Side, reference: string): Promise<void> {
  const app = { image: reference, command: ['sh', '-c', writer], volumes: ['data:/data'] };
  const file = { services: { app }, volumes: { data: { labels: { 'tallship.copies': '2' } } } };
  const write = `dd bs=${fileMebibytes * 2 ** 20} count=1 iflag=fullblock 2>/dev/null`;
  const others = `$(seq 2 ${Math.ceil(mebibytes / fileMebibytes)})`;
  const fill = `cd /data; ${write} </dev/urandom >part1; for i in ${others}; do ${write} <part1 >part$i; done`;
  await sh(
    hosts,
    `mkdir /run/${name}; cd /run/${name}; echo '${JSON.stringify(file)}' >compose.yaml; tsctl stack deploy ${name}`,
  );
  await sh(hosts, `tsctl exec $(tsctl ps -q --filter name=${name}_app) sh -ec '${fill}'; sync -f ${pathOf(name)}/`);
}

async function timePreview(hosts: lab.Lab, side: Side, results: Results): Promise<void> {
  const { name } = side;
  const preview = `${name}-pr`;
  const now = 'echo $EPOCHREALTIME';
  const hasStarted = `until [ "$(grep -sc started ${pathOf(preview)}/log)" = 2 ]; do kill -0 $!; sleep 0.02; done`;
  const deploy = `tsctl stack deploy --preview pr --data-from ${name} ${name} >&2`;
  const stamps = await sh(hosts, `cd /run/${name}; ${now}; ${deploy} & ${hasStarted}; ${now}; wait $!; ${now}`);
  const [start = NaN, started = NaN, returned = NaN] = stamps.trim().split('\n').map(Number);
  results.add(side, 'until the container has written, s', started - start);
  results.add(side, 'until the command returns, s', returned - start);
  const sizes = (stack: string): Promise<string> => sh(hosts, `cd ${pathOf(stack)}; stat -c '%n %s' part*`);
  assert.equal(await sizes(preview), await sizes(name));
  assert.equal(await sh(hosts, `grep -c started ${pathOf(name)}/log`), '1\n', 'the original was restarted');
  await sh(hosts, `cd /; tsctl stack rm --volumes ${preview} </dev/null; [ ! -e ${pathOf(preview)} ]`);
}

export async function run(_parts: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const sides = [
    { name: 'large', mebibytes: countOption(given, 'mib', 10_240) },
    { name: 'small', mebibytes: 100 },
  ];
  console.log(`${sides.map(({ name, mebibytes }) => `${name}: ${mebibytes} MiB`).join(', ')}. Target: a ratio of 1.5.`);
  const hosts = lab.describeLab(
    { name: 'bench-preview', hostCount: 2, managerCount: 1, programs: bundleDirectory() },
    undefined,
  );
  await lab.down(hosts);
  try {
    await lab.up(hosts, 'agent');
    await lab.formCluster(hosts);
    // Filling the volume keeps the disk busy.
    await sh(hosts, 'tsctl cluster update --dispatcher-heartbeat 10s; tsctl node update --availability pause h2');
    const reference = await pushImage(hosts, image);
    for (const side of sides) await deployOriginal(hosts, side, reference);
    console.log(await sh(hosts, 'tsctl volume ls --cluster'));
    const results = new Results(sides);
    for (const side of interleaved(sides, countOption(given, 'rounds', 3))) await timePreview(hosts, side, results);
    results.print();
  } finally {
    await lab.down(hosts);
  }
}
