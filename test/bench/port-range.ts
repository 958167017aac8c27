/** Measures the CPU time of deploying and removing a service with a range of UDP ports, beside one with a single port. */
import assert from 'node:assert/strict';
import { exec } from '../../deploy/lab/index.ts';
import { waitUntilIdle } from './cluster.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { boxImage, withSystem, type System } from './two-systems.ts';

export const parts: readonly string[] = ['mesh', 'shifted', 'host'];
export const options: readonly string[] = ['rounds', 'ports'];

interface Side {
  readonly name: string;
  readonly count: number;
}

const lastPort = 65_535;

function portOf(part: string, { count }: Side): object {
  const upTo = (last: number): string => (count === 1 ? String(last) : `${last - count + 1}-${last}`);
  const target = upTo(part === 'shifted' ? lastPort - 1000 : lastPort);
  // Use ports outside the ephemeral range in host mode, which fails if any of them is in use.
  if (part === 'host') return { published: upTo(32_767), target: upTo(32_767), protocol: 'udp', mode: 'host' };
  return { published: upTo(lastPort), target, protocol: 'udp' };
}

async function measure(system: System, part: string, side: Side): Promise<Record<string, number>> {
  const sh = (script: string): Promise<string> => exec(system.lab, 'h1', ['sh', '-ec', script], { timeoutMs: 300_000 });
  const cpuMsOf = async (script: string): Promise<number> => {
    const before = system.cpuMs();
    await sh(script);
    await waitUntilIdle(system);
    return system.cpuMs() - before;
  };
  const relay = { image: boxImage, init: true, command: ['sleep', '3600'], ports: [portOf(part, side)] };
  await sh(`echo '${JSON.stringify({ services: { relay } })}' >/run/compose.yaml`);
  const deploy = 'tsctl stack deploy -c /run/compose.yaml relay';
  const figures = { 'deploy, CPU ms': await cpuMsOf(deploy), 'unchanged deploy, CPU ms': await cpuMsOf(deploy) };
  const rules = Number(await sh("iptables-save -t nat | grep -c 'TS-PORTS.*-j DNAT'"));
  assert.ok(rules > 0, 'the ports are not published');
  return { ...figures, 'removal, CPU ms': await cpuMsOf('tsctl stack rm relay'), 'IPv4 rules': rules };
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const count = countOption(given, 'ports', 16_384);
  const sides = [
    { name: `${count} ports`, count },
    { name: 'one port', count: 1 },
  ];
  console.log('CPU time of the whole host, including tsctl. Target for the part mesh: a ratio of 2.');
  await withSystem('Tallship', { name: 'port-range', hostCount: 1, managerCount: 1 }, async (system) => {
    // The first deploy pulls the image and sets up the routing mesh.
    await measure(system, 'mesh', { name: 'warm-up', count: 1 });
    const results = new Results(sides);
    for (const part of selected.length > 0 ? selected : parts) {
      for (const side of interleaved(sides, countOption(given, 'rounds', 3))) {
        for (const [row, value] of Object.entries(await measure(system, part, side)))
          results.add(side, `${part}: ${row}`, value);
      }
    }
    results.print();
  });
}
