import * as lab from '../../deploy/lab/index.ts';
import { tsctl, waitLimitMs } from '../e2e/cluster.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { volumeNames } from './commands.ts';
import type { Served } from './commands.ts';

/** The user interrupts a command that takes longer. */
export const timeoutSeconds = 20;
/** Backups, restores and promotions are given longer. */
export const longTimeoutSeconds = 60;

export type Refusal = string | undefined;

/** Runs `tsctl` on the first host. */
export class LabCli {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async source(database: Served): Promise<string> {
    if (database !== 'sqlite') return volumeNames[database];
    return (await this.copies()).find(({ source }) => source.endsWith('/data'))?.source ?? 'none';
  }

  async copies(): Promise<{ source: string; hostname: string; status: string }[]> {
    const [, ...lines] = (await tsctl(this.#cluster, ['volume', 'ls', '--cluster'])).trim().split('\n');
    return lines
      .map((line) => line.split(/\s+/))
      .map(([source = '', hostname = '', status = '']) => ({ source, hostname, status }));
  }

  try(...args: string[]): Promise<Refusal> {
    return this.tryFor(timeoutSeconds, ...args);
  }

  tryFor(seconds: number, ...args: string[]): Promise<Refusal> {
    const options = { timeoutMs: waitLimitMs };
    return lab
      .execResult(this.#cluster.lab, 'h1', ['timeout', `${seconds}`, 'tsctl', ...args], options)
      .then(refusalOf);
  }
}

export function flag(isSet: boolean, name: string): string[] {
  return isSet ? [name] : [];
}

export function refusalOf({ code, stderr }: lab.RunResult): Refusal {
  if (/unknown (option|command)/.test(stderr)) throw new Error(stderr);
  return code === 0 ? undefined : `exit code ${code}: ${stderr.trim().replaceAll('\n', ' | ').slice(-400)}`;
}
