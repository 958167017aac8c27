/** Strains the hosts in ways that must cause no failover, and counts how often the database is killed all the same. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SystemdHosts } from '../../e2e/systemd-hosts.ts';
import { dropping, hangingDisk } from './faults.ts';
import type { Gallery, Target } from './gallery.ts';

const stallMs = 20_000;
/** Long enough for a lease that an event has interrupted to run out. */
const restMs = 15_000;
const loopsPerCore = 4;

type Event = (hosts: SystemdHosts, target: Target, gallery: Gallery) => Promise<unknown>;

const events: Readonly<Record<string, Event>> = {
  'disk stall': async (hosts, target) => {
    await hangingDisk.begin(hosts, target);
    await sleep(stallMs);
    await hangingDisk.end?.(hosts, target);
  },
  'agent restart': (hosts, { host }) => hosts.on(host, 'systemctl restart tsagent'),
  election: async (hosts, _target, gallery) => hosts.on(await gallery.leader(), 'pkill -KILL -x tsmanager'),
};

/** Gives each event to each host in turn, while all cores are overloaded and the hosts lose a tenth of their packets to each other. */
export async function strain(hosts: SystemdHosts, gallery: Gallery, minutes: number): Promise<void> {
  const [host = assert.fail('no hosts')] = hosts.names;
  const loss = dropping(() => ['iifname "vm*" oifname "vm*" numgen random mod 10 0']);
  let [taskId, count, kills] = [await gallery.databaseTaskId(), 0, 0];
  await loss.begin(hosts, { host, peer: host });
  const loops = Array.from({ length: availableParallelism() * loopsPerCore }, () =>
    spawn('timeout', [`${minutes + 10}m`, 'sh', '-c', 'while :; do :; done'], { stdio: 'ignore' }),
  );
  try {
    const turns = hosts.names.flatMap((name) => Object.entries(events).map((event) => [name, ...event] as const));
    for (const endMs = Date.now() + minutes * 60_000; Date.now() < endMs; count++) {
      const [name, what, event] = turns[count % turns.length] ?? assert.fail('no events');
      await event(hosts, { host: name, peer: name }, gallery);
      await sleep(restMs);
      const presentId = await gallery.databaseTaskId();
      if (presentId !== taskId) console.log(`the database was killed (${++kills}) after this event: ${what}, ${name}`);
      taskId = presentId;
    }
  } finally {
    for (const loop of loops) loop.kill();
    await loss.end?.(hosts, { host, peer: host });
  }
  console.log(`strain: the database was killed ${kills} times in ${count} events and ${minutes} minutes`);
}
