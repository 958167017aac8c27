import { runOrThrow } from '../../host/index.ts';
import type { TestLab } from './lab.ts';

/** Makes the router drop a share of the packets between two hosts, in both directions. */
export async function cutLink(lab: TestLab, one: number, other: number, loss = 1): Promise<void> {
  const share = loss === 1 ? [] : ['-m', 'statistic', '--mode', 'random', '--probability', String(loss)];
  for (const [from, to] of [
    [one, other],
    [other, one],
  ])
    await runOrThrow('iptables', ['-A', 'FORWARD', '-i', `h${from}`, '-o', `h${to}`, ...share, '-j', 'DROP'], {
      networkNamespace: lab.router,
    });
}

export async function healLinks(lab: TestLab): Promise<void> {
  await runOrThrow('iptables', ['-F', 'FORWARD'], { networkNamespace: lab.router });
}
