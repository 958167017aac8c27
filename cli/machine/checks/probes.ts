import { isIP } from 'node:net';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import type { Probe, ProbeResult } from '../../../proto/model/health/host-checks.ts';
import type { Host } from '../host.ts';

const parallelProbesMax = 32;

/** Opens TCP connections from a host. */
export async function probe<P extends Probe>(host: Host, wanted: readonly P[]): Promise<(P & ProbeResult)[]> {
  const probes = wanted.filter(({ address }) => isIP(address) !== 0);
  if (probes.length === 0) return [];
  const calls = probes.map(
    ({ address, port }, at) =>
      `probe ${at} ${quoteForShell(address)} ${port} & ${(at + 1) % parallelProbesMax === 0 ? 'wait' : ''}`,
  );
  const output = await host.run(`probe() {
      if error=$(timeout 8 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3" 2>&1); then state=open
      elif [[ $error = *refused* ]]; then state=refused
      else state=unreachable; fi
      echo "$1 $state $(ip -o route get "$2")"
    }
    ${calls.join('\n')}
    wait`);
  const lines = new Map(output.split('\n').map((line) => [Number.parseInt(line), line]));
  return probes.map((one, at) => {
    const line = lines.get(at) ?? '';
    const state = (['open', 'refused'] as const).find((word) => line.split(' ')[1] === word) ?? 'unreachable';
    return { ...one, state, source: / src (\S+)/.exec(line)?.[1] };
  });
}

/** Whether small packets reach `address` while packets of `mtu` bytes do not. Returns `unknown` if ping cannot tell. */
export async function dropsLargePackets(host: Host, address: string, mtu: number): Promise<boolean | 'unknown'> {
  const ping = (bytes: number): string => `ping -qn -c 1 -w 3 -M do -s ${bytes} ${quoteForShell(address)} >/dev/null`;
  const headerBytes = isIP(address) === 6 ? 48 : 28;
  const answer = await host.run(`if ${ping(56)}; then ${ping(mtu - headerBytes)} && echo no || echo yes; fi`);
  return answer === '' ? 'unknown' : answer === 'yes';
}
