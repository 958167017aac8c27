/** Gives each fault to one host of an ordinary project, and measures what its visitors get. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { visit } from '../e2e/reboots/traffic.ts';
import { SystemdHosts } from '../e2e/systemd-hosts.ts';
import { countOption } from './comparison.ts';
import { faults, type Fault } from './survival/faults.ts';
import { Gallery, roles, type Target } from './survival/gallery.ts';
import { patroniOutageSeconds } from './survival/patroni.ts';
import { strain } from './survival/strain.ts';
import { Visitors, type Experience } from './survival/visitors.ts';

export const parts: readonly string[] = [...Object.keys(faults), 'strain', 'patroni'];
export const options: readonly string[] = ['host', 'rate', 'minutes'];

const rates = ['light', 'heavy'] as const;
const oldPicture = 1;
/** Long enough for the copies to adapt to the rate of writing. */
const leadMs = { light: 10_000, heavy: 40_000 };
/** A fault outlasts the wait for a disk that hangs, and then ends once visitors have had no error for `calmMs`. */
const faultMs = { min: 45_000, max: 150_000 };
const calmMs = 10_000;
const bootSeconds = 30;

/** The values that an option lists, separated by commas, or else all. */
function chosen<T extends string>(given: ReadonlyMap<string, string>, name: string, all: readonly T[]): readonly T[] {
  const find = (word: string): T =>
    all.find((one) => one === word) ?? assert.fail(`${name} must be one of ${all.join(', ')}`);
  return given.get(name)?.split(',').map(find) ?? all;
}

/** Returns whether the errors ended while the fault lasted. */
async function endure(hosts: SystemdHosts, fault: Fault, target: Target, visitors: Visitors): Promise<boolean> {
  const isCalm = (): boolean => Date.now() - visitors.failedAtMs >= calmMs;
  const endMs = Date.now() + faultMs.max;
  await fault.begin(hosts, target);
  await sleep(faultMs.min);
  while (!isCalm() && Date.now() < endMs) await sleep(500);
  const hasRecovered = isCalm();
  await fault.end?.(hosts, target);
  return hasRecovered;
}

/** Counts until the host is back, because its return may cause errors too. */
async function measure(
  hosts: SystemdHosts,
  gallery: Gallery,
  { fault, target, rate }: { readonly fault: Fault; readonly target: Target; readonly rate: keyof typeof leadMs },
): Promise<Experience & { readonly hasRecovered: boolean }> {
  if (rate === 'heavy') await gallery.startLoad();
  const visitors = new Visitors(hosts.home, oldPicture);
  let hasRecovered: boolean;
  try {
    await sleep(leadMs[rate]);
    hasRecovered = await endure(hosts, fault, target, visitors);
    await gallery.settle();
  } finally {
    await visitors.stop();
  }
  if (rate === 'heavy') await gallery.stopLoad();
  return { ...(await visitors.experience()), hasRecovered };
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const wanted = selected.length > 0 ? selected : parts;
  const trials = Object.entries(faults)
    .filter(([name]) => wanted.includes(name))
    .flatMap(([name, fault]) =>
      chosen(given, 'rate', rates).flatMap((rate) =>
        chosen(given, 'host', roles).map((role) => ({ name, fault, rate, role })),
      ),
    );
  assert.ok(trials.length > 0 || !(given.has('host') || given.has('rate')), 'host and rate apply only to the faults');
  assert.ok(wanted.includes('strain') || !given.has('minutes'), 'minutes applies only to strain');
  const minutes = countOption(given, 'minutes', 60);
  process.env['HOSTS_BOOT_SECONDS'] = String(bootSeconds);
  const hosts = new SystemdHosts('survival', 3);
  const gallery = new Gallery(hosts);
  const powerCutSeconds: number[] = [];
  try {
    await gallery.start();
    await gallery.settle();
    assert.equal(await visit(hosts.home, `/pictures/${oldPicture}`, { method: 'POST' }), '200 stored');
    for (const { name, fault, rate, role } of trials) {
      const target = await gallery.arrange(role);
      const { errorSeconds, lostRowSeconds, lostFileSeconds, hasRecovered } = await measure(hosts, gallery, {
        fault,
        target,
        rate,
      });
      if (name === 'power-cut') powerCutSeconds.push(hasRecovered ? errorSeconds : Infinity);
      const errors = `errors for ${errorSeconds} s${hasRecovered ? '' : ', until the fault ended'}`;
      console.log(
        `${name}, host of ${role}, ${rate}: ${errors}; lost ${lostRowSeconds} s of rows and ${lostFileSeconds} s of files`,
      );
    }
    if (wanted.includes('strain')) {
      const visitors = new Visitors(hosts.home, oldPicture);
      await strain(hosts, gallery, minutes).finally(() => visitors.stop());
      await gallery.settle();
    }
    if (!wanted.includes('patroni')) return;
    const peerSeconds = await patroniOutageSeconds(hosts);
    console.log(`Patroni after a power cut: no writes for ${peerSeconds.toFixed(0)} s`);
    if (powerCutSeconds.length > 0)
      console.log(
        `ratio of the longest outage after a power cut to Patroni's: ${(Math.max(...powerCutSeconds) / peerSeconds).toFixed(2)}`,
      );
  } finally {
    await hosts.down();
  }
}
