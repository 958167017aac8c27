import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { outputOf, run, runResult, type RunResult } from '../../deploy/lab/run.ts';
import { oldestNodes } from '../../proto/testing/oldest-nodes.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { listFiles, projectDirectory } from '../tidy/sources.ts';

const program = join(projectDirectory, 'deploy/lab/systemd-hosts');
const node = oldestNodes[0] ?? assert.fail('no Node.js version is listed');
/** The first run on a machine builds the disk image. */
const timeoutMs = 900_000;
const defaultInstall = 'npm pack && npm install --global ./tallship-*.tgz';

/** The user's computer, as a host from `createVm` sees it. */
export const clientAddress = '203.0.113.1';

export interface Addresses {
  readonly publicAddress: string;
  readonly privateAddress: string;
}

/** The PATH on the user's computer. */
export const clientPath = `/root/global/bin:${node.directory}:/usr/sbin:/usr/bin`;

export const skipSystemdHosts =
  node.skip ||
  skipUnless(['debootstrap', 'dpkg-scanpackages'].every(findProgram), 'debootstrap or dpkg-dev is not installed');

/** The hosts `vm1`, `vm2`, … of `deploy/lab/systemd-hosts`, and a user's computer with the oldest Node.js that tsctl runs on. */
export class SystemdHosts {
  readonly names: readonly string[];
  /** The user's home directory, which is `/root` on the user's computer. */
  readonly home: string;
  /** The value of HOSTS_NAME, and the name of the network namespace of the user's computer. */
  readonly name: string;
  readonly #system: string;

  constructor(suffix: string, count: number, system: 'debian' | 'ubuntu-like' = 'debian') {
    this.#system = system;
    this.name = `${process.env['TALLSHIP_TEST_LAB'] ?? 'e2e'}-${suffix}`;
    this.names = Array.from({ length: count }, (_, at) => `vm${at + 1}`);
    this.home = `/var/tmp/tallship-hosts/${this.name}/home`;
  }

  /** Boots empty hosts, and installs tsctl on the user's computer by running `install` in a copy of the checkout. */
  async up(install = defaultInstall, count = this.names.length): Promise<void> {
    await this.#run(['down']);
    await this.#run(['up', String(count)]);
    // npm runs outside the hosts' network, because it may need its registry.
    const script = `mkdir checkout; tar -C "$1" --null -T - -c | tar -C checkout -x; ln -s "$1/node_modules" checkout
      export PATH=${node.directory}:$PATH npm_config_prefix=$PWD/global npm_config_prefer_offline=true npm_config_audit=false
      cd checkout; ${install}`;
    await run('sh', ['-ec', script, 'sh', projectDirectory], { cwd: this.home, input: listFiles().join('\0') });
  }

  /** Sets up only the user's computer. `createVm` adds the hosts. */
  upWithoutHosts(): Promise<void> {
    return this.up(defaultInstall, 0);
  }

  /** Returns before the host has booted. */
  async createVm(
    host: string,
    login: { readonly hostname: string; readonly keys: readonly string[] },
  ): Promise<Addresses> {
    const number = this.#numberOf(host);
    await this.#run(['create', number, login.hostname], `${login.keys.join('\n')}\n`);
    return { publicAddress: `203.0.113.1${number}`, privateAddress: `172.16.0.1${number}` };
  }

  async deleteVm(host: string): Promise<void> {
    await this.#saveJournal(host);
    await this.#run(['delete', this.#numberOf(host)]);
  }

  /** Installs Tallship with its default settings, and makes every host a manager. */
  async formCluster(): Promise<void> {
    const [first, ...others] = this.names.map((name) => `admin@${name}`);
    await this.client(`tsctl machine init ${first}`);
    if (others.length > 0) await this.client(`tsctl machine add --role manager ${others.join(' ')}`);
  }

  /** Runs a script in the user's home directory, and returns its standard output. Throws if it fails. */
  async client(script: string, input = ''): Promise<string> {
    return outputOf(script, await this.tryClient(script, input));
  }

  tryClient(script: string, input = ''): Promise<RunResult> {
    return this.#try(['client', 'env', '-C', '/root', `PATH=${clientPath}`, 'bash', '-ec', script], input);
  }

  /** Runs a script as root on a host, without SSH. Throws if it fails, or if the host is off. */
  on(host: string, script: string, input = ''): Promise<string> {
    return this.#run(['on', this.#numberOf(host), 'bash', '-ec', script], input);
  }

  /** Shuts a host down cleanly, and waits until it is off. */
  async shutDown(host: string): Promise<void> {
    await this.on(host, 'systemctl poweroff');
    await this.#run(['wait', this.#numberOf(host)]);
  }

  /** Kills a host without a shutdown. */
  async cutPower(host: string): Promise<void> {
    await this.#run(['cut', this.#numberOf(host)]);
  }

  /** Returns before the host has booted. */
  async powerOn(host: string): Promise<void> {
    await this.#run(['start', this.#numberOf(host)]);
  }

  /** Saves the journals of the running hosts beside the test logs, and removes the hosts. */
  async down(): Promise<void> {
    if (process.env['TALLSHIP_TEST_KEEP'] !== undefined || !existsSync(this.home)) return;
    for (const host of this.names) await this.#saveJournal(host);
    await this.#run(['down']);
  }

  async #saveJournal(host: string): Promise<void> {
    if (!existsSync(join(this.home, `../${this.#numberOf(host)}.img`))) return;
    const directory = join(process.env['TALLSHIP_TEST_LOGS'] ?? tmpdir(), `${this.name}-journals`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `${host}.log`), await this.on(host, 'journalctl -o short-precise').catch(String));
  }

  #numberOf(host: string): string {
    assert.ok(this.names.includes(host), `there is no host "${host}"`);
    return host.slice('vm'.length);
  }

  async #run(args: readonly string[], input = ''): Promise<string> {
    return outputOf(args.join(' '), await this.#try(args, input));
  }

  #try(args: readonly string[], input: string): Promise<RunResult> {
    return runResult('env', [`HOSTS_NAME=${this.name}`, `HOSTS_SYSTEM=${this.#system}`, program, ...args], {
      input,
      timeoutMs,
    });
  }
}
