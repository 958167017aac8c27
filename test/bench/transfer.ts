/** Times the whole of `volume move` and `volume backup` beside rsync over SSH, between the same hosts and over the same link. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { bundleDirectory, rootOf, usedCpuMs } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';

export const parts: readonly string[] = ['large', 'small', 'busy', '0ms', '20ms'];
export const options: readonly string[] = ['rounds', 'mib', 'files'];

const own = { name: 'Tallship' };
const peer = { name: 'rsync' };
const names = ['h1', 'h2', 'h3'];
const scratch = '/var/lib/tallship/bench';
const image = { name: 'bench/writer:1', programs: [], command: ['sh'] };
/**
 * It writes throughout, so that no pass of a move can be skipped. In `busy`, it rewrites 1% of the files just before it stops, so that no
 * live pass can copy them. Lab hosts share one clock.
 */
const writer = `cd /data; stamp() { echo $1 $(cat /proc/uptime) >>log; }
  stop() { for f in part*00; do [ ! -f $f ] || head -c 1048576 /dev/urandom >$f; done; stamp stopped; exit; }
  trap stop TERM; stamp started; while :; do echo row >>log; sleep 0.5 & wait; done`;
const downtime = `awk '$1 == "stopped" { from = $2 } $1 == "started" { until = $2 } END { print until - from }'`;
/** A backup returns before its node has deleted the local copy. */
const untilCleanedUp = 'while [ -n "$(ls /var/lib/tallship/backup/staging 2>/dev/null)" ]; do sleep 0.1; done';
const pathOf = (volume: string): string => `/var/lib/tallship/volumes/${volume}/_data`;

function sh(hosts: lab.Lab, host: string, script: string): Promise<string> {
  return lab.exec(hosts, host, ['bash', '--norc', '-eo', 'pipefail', '-c', script]);
}

/** Returns the rsync command, which keeps what a move keeps. */
async function startSsh(hosts: lab.Lab): Promise<string> {
  const key = join(hosts.root, 'ssh-key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  // Without a home, this machine's shell profile cannot slow the login down.
  const settings = [`AuthorizedKeysFile=${key}.pub`, 'StrictModes=no', 'PidFile=none', 'SetEnv=HOME=/nonexistent'];
  const sshd = `mkdir -p /run/sshd; /usr/sbin/sshd -f /dev/null -h ${key} -o ${settings.join(' -o ')}`;
  for (const host of names) await sh(hosts, host, sshd);
  const ssh = `ssh -F none -i ${key} -o IdentitiesOnly=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -q`;
  return `rsync -aHAXS --numeric-ids -e '${ssh}'`;
}

/** Puts 20 ms between any two hosts. The relay ends with the lab. */
async function delayPackets(hosts: lab.Lab): Promise<void> {
  const script = `setsid ${process.execPath} ${join(import.meta.dirname, 'delay-relay.ts')} delay 10 >/run/delay.log 2>&1 </dev/null &
    until ip link set delay txqueuelen 10000 up 2>/dev/null; do kill -0 $! || { cat /run/delay.log >&2; exit 1; }; sleep 0.1; done
    for device in all delay; do echo 0 >/proc/sys/net/ipv4/conf/$device/rp_filter; done
    ip route add default dev delay table 100
    for bridge in net1 net2; do ip rule add iif $bridge table 100; done`;
  await sh(hosts, lab.routerName, script);
  // These two share a subnet.
  const gateway = lab.mainAddress(lab.routerName);
  await sh(hosts, 'h1', `ip route add ${lab.mainAddress('h3')} via ${gateway}`);
  await sh(hosts, 'h3', `ip route add ${lab.mainAddress('h1')} via ${gateway}`);
  for (const [from = '', to = ''] of [
    ['h2', 'h3'],
    ['h1', 'h2'],
    ['h1', 'h3'],
  ]) {
    const connect = `start=\${EPOCHREALTIME/.}; : <>/dev/tcp/${lab.mainAddress(to)}/22; echo $((\${EPOCHREALTIME/.} - start))`;
    const times = await sh(hosts, from, `for i in 1 2 3; do ${connect}; done`);
    console.log(`TCP handshake, ${from} to ${to}: ${Math.min(...times.trim().split('\n').map(Number)) / 1000} ms`);
  }
}

class Contest {
  readonly results = new Results([own, peer]);
  readonly #hosts: lab.Lab;
  readonly #rsync: string;
  readonly #roots: readonly string[];
  readonly #holders = new Map<string, string>();

  constructor(hosts: lab.Lab, rsync: string, roots: readonly string[]) {
    this.#hosts = hosts;
    this.#rsync = rsync;
    this.#roots = roots;
  }

  async run(volume: string, link: string, side: typeof own): Promise<void> {
    const from = this.#holders.get(volume) ?? 'h2';
    const to = from === 'h2' ? 'h3' : 'h2';
    // The name would resolve to an IPv6 address, and only IPv4 is delayed.
    const pull = `${this.#rsync} ${lab.mainAddress(from)}:${pathOf(volume)}/ ${scratch}`;
    const [backup, move] = [`backup, ${volume}, ${link}`, `move, ${volume}, ${link}`];
    if (side === peer) {
      if (volume !== 'busy') await this.#time(peer, backup, 'h1', from, pull);
      // Without live passes, the service would be down for at least the whole copy.
      return this.results.add(peer, `${move}: downtime s`, await this.#time(peer, move, to, from, pull));
    }
    if (volume !== 'busy') await this.#time(own, backup, 'h1', from, `tsctl volume backup ${volume} -o ${scratch}`);
    await this.#time(own, move, 'h1', from, `tsctl volume move ${volume} ${to}`);
    this.results.add(
      own,
      `${move}: downtime s`,
      Number(await sh(this.#hosts, to, `${downtime} ${pathOf(volume)}/log`)),
    );
    await sh(this.#hosts, 'h1', `tsctl --node ${from} volume rm ${volume}; ${listedOnlyOn(volume, to)}`);
    this.#holders.set(volume, to);
  }

  /** Tallship's commands return with the data on disk, and rsync does not: the row "+ sync" adds that to both. */
  async #time(side: typeof own, row: string, host: string, source: string, command: string): Promise<number> {
    const cpuMs = (): number => this.#roots.reduce((sum, root) => sum + usedCpuMs(root), 0);
    const flush = 'sync -f /var/lib/tallship';
    await sh(this.#hosts, host, flush);
    const before = cpuMs();
    const now = 'echo $EPOCHREALTIME';
    const stamps = await sh(this.#hosts, host, `${now}; ${command} >&2; ${now}; ${flush}; ${now}`);
    const [start = NaN, returned = NaN, flushed = NaN] = stamps.split('\n').map(Number);
    await sh(this.#hosts, source, untilCleanedUp);
    this.results.add(side, `${row}: s`, returned - start);
    this.results.add(side, `${row}: s, + sync`, flushed - start);
    this.results.add(side, `${row}: CPU s`, (cpuMs() - before) / 1000);
    await sh(this.#hosts, host, `rm -rf ${scratch}`);
    return returned - start;
  }
}

function listedOnlyOn(volume: string, host: string): string {
  return `until [ "$(tsctl volume ls --cluster | awk '$1 == "${volume}" { print $2 }')" = ${host} ]; do sleep 0.2; done`;
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const pick = (all: readonly string[]): readonly string[] =>
    all.some((part) => chosen.includes(part)) ? all.filter((part) => chosen.includes(part)) : all;
  const [mebibytes, files] = [countOption(given, 'mib', 2048), countOption(given, 'files', 50_000)];
  const fill: Readonly<Record<string, string>> = {
    large: `head -c ${mebibytes}M /dev/urandom >file`,
    small: `for d in $(seq ${Math.ceil(files / 200)}); do mkdir $d; head -c 800K /dev/urandom | split -b4K - $d/; done`,
    busy: `head -c ${mebibytes}M /dev/urandom | split -b1M -d -a6 - part`,
  };
  const volumes = pick(['large', 'small', 'busy']);
  const links = pick(['0ms', '20ms']);
  console.log(
    `large: one file of ${mebibytes} MiB. small: ${files} files of 4 KiB. A service appends to a log in each.`,
  );
  console.log(
    `busy: ${mebibytes} files of 1 MiB, of which 1% change as the service stops. It is only moved, over one link.`,
  );
  console.log('A move also stops the service, starts it and watches it for 5 s.');
  console.log(
    `Target: 1.5 times rsync's time until the data is on disk ("+ sync"), and 0.2 times for the downtime of busy.`,
  );
  const spec = { name: 'bench-transfer', hostCount: names.length, managerCount: 1, programs: bundleDirectory() };
  const hosts = lab.describeLab(spec, undefined);
  await lab.down(hosts);
  try {
    await lab.up(hosts, 'agent');
    await lab.formCluster(hosts);
    // The transfers keep every core busy.
    await sh(hosts, 'h1', 'tsctl cluster update --dispatcher-heartbeat 10s');
    const reference = await pushImage(hosts, image);
    for (const host of ['h2', 'h3']) await sh(hosts, host, `tsctl pull ${reference}`);
    const roots = await Promise.all(names.map((host) => rootOf(hosts, host)));
    const contest = new Contest(hosts, await startSsh(hosts), roots);
    for (const volume of volumes) {
      await sh(hosts, 'h2', `tsctl volume create ${volume}; cd ${pathOf(volume)}; ${fill[volume]}`);
      await sh(hosts, 'h1', listedOnlyOn(volume, 'h2'));
      const mount = `--mount source=${volume},target=/data`;
      await sh(hosts, 'h1', `tsctl service create --name ${volume} ${mount} ${reference} sh -c '${writer}'`);
    }
    for (const link of links) {
      if (link === '20ms') await delayPackets(hosts);
      for (const volume of volumes.filter((name) => name !== 'busy' || link === links[0]))
        for (const side of interleaved([own, peer], countOption(given, 'rounds', 1)))
          await contest.run(volume, link, side);
    }
    contest.results.print();
  } finally {
    await lab.down(hosts);
  }
}
