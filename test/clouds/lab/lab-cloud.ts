import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { RunResult } from '../../../deploy/lab/run.ts';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import { clientPath, SystemdHosts } from '../../e2e/systemd-hosts.ts';

/** The state of the mock, read without the driver. */
export interface Account {
  readonly resources: readonly string[];
  /** By the name of the VM. */
  readonly userData: Readonly<Record<string, string>>;
  readonly writeCount: number;
  readonly violations: readonly string[];
}

interface ServerInfo {
  readonly variables: Readonly<Record<string, string>>;
  readonly region: string;
  readonly secret: string;
}

/** In the user's home directory. */
export const variablesFile = 'cloud.env';
const hostCountMax = 9;

export function labHosts(): SystemdHosts {
  return new SystemdHosts('cloud', hostCountMax);
}

/** A provider's mock whose VMs are systemd hosts, and a user's computer with the packaged tsctl and no route out. */
export class LabCloud {
  readonly hosts = labHosts();

  /** `hosts.down` also ends the mock, as it does every process on the user's computer. */
  async up(driver: string): Promise<ServerInfo> {
    await this.hosts.upWithoutHosts();
    // `ip netns exec` would hide the cgroups that the mock needs to boot hosts.
    const command = [
      `--net=/run/netns/${this.hosts.name}`,
      process.execPath,
      join(import.meta.dirname, 'lab-server.ts'),
      driver,
    ];
    const log = join(this.hosts.home, 'mock.log');
    const server = spawn('sh', ['-c', 'exec nsenter "$@" 2>"$0"', log, ...command], {
      stdio: ['ignore', 'pipe', 'ignore'],
      detached: true,
    });
    for await (const line of createInterface(server.stdout)) {
      // With TALLSHIP_TEST_KEEP, the mock outlives this process.
      server.stdout.destroy();
      server.unref();
      const info: ServerInfo = JSON.parse(line);
      const lines = Object.entries({ ...info.variables, PATH: clientPath }).map(
        ([name, value]) => `export ${name}=${quoteForShell(value)}\n`,
      );
      writeFileSync(join(this.hosts.home, variablesFile), lines.join(''));
      return info;
    }
    return assert.fail(`the mock of ${driver} did not start: ${readFileSync(log, 'utf8')}`);
  }

  /** Like `SystemdHosts.client`, with the provider's credentials. */
  client(script: string): Promise<string> {
    return this.hosts.client(`. ./${variablesFile}; ${script}`);
  }

  tryClient(script: string): Promise<RunResult> {
    return this.hosts.tryClient(`. ./${variablesFile}; ${script}`);
  }

  async account(): Promise<Account> {
    return JSON.parse(await this.client('curl -fsS "$MOCK/account"'));
  }
}
