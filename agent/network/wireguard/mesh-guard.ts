import { closeSync, constants, existsSync, openSync, rmSync, writeSync } from 'node:fs';
import { readdir, readlink, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { sleep, type Clock } from '../../../proto/base/index.ts';
import type { NodeNetwork } from '../../../proto/gen/tallship/v1/NodeNetwork.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { pollUntil, run, runOrThrow, signalProcess, spawnProcess } from '../../host/index.ts';
import { ingressAddresses } from '../namespaces/host-plan.ts';

const table = 'inet tallship-mesh';
const confirmDelaysMs = [10, 40, 150, 600, 2000];
const commandTimeoutMs = 20_000;

/**
 * Keeps routing mesh traffic from taking the default route, in clear, while `ts-ingress` or the iptables marks that lead to it are missing.
 *
 * The rules are in an nftables table with the `owner` flag, which even `nft flush ruleset` leaves alone. Such a table lasts as long as
 * the process that made it, so that is an `nft --interactive` that outlives the agent and reads its commands from a FIFO.
 */
export class MeshGuard {
  readonly #fifo: string;
  readonly #clock: Clock;
  #applied = '';
  /** Whether the table has the `owner` flag. Before Linux 5.12 it does not, and anyone can delete the table. */
  #isOwned = false;

  constructor(fifo: string, clock: Clock) {
    this.#clock = clock;
    this.#fifo = fifo;
  }

  async apply(own: NodeNetwork): Promise<void> {
    const script = guardScript(own);
    const isRunning = this.#send('');
    if (isRunning && script === this.#applied && (this.#isOwned || (await this.#isPresent(own)))) return;
    this.#applied = '';
    if (!isRunning || !(await this.#submit(script, own))) {
      await this.#kill();
      await this.#start();
      if (!(await this.#submit(script, own))) throw new AppError('internal', `nft did not create the table ${table}`);
    }
    this.#applied = script;
  }

  async remove(): Promise<void> {
    if (!existsSync(this.#fifo)) return;
    await this.#kill();
    // A table with an owner has ended with its process, in which case this fails.
    await run('nft', [`delete table ${table}`], { timeoutMs: commandTimeoutMs });
    rmSync(this.#fifo, { force: true });
  }

  /** Returns false if nft has not carried out the script by the deadline, as when it is frozen. */
  async #submit(script: string, own: NodeNetwork): Promise<boolean> {
    this.#send(script);
    for (const delayMs of confirmDelaysMs) {
      await sleep(this.#clock, delayMs);
      if (await this.#isPresent(own)) return true;
    }
    return false;
  }

  /** Ends the nft that reads the FIFO, if there is one. It is found by its standard input, because an earlier agent may have started it. */
  async #kill(): Promise<void> {
    if (!this.#send('')) return;
    const fifo = await realpath(this.#fifo);
    for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name)))
      if ((await readlink(`/proc/${pid}/fd/0`).catch(() => '')) === fifo) signalProcess(Number(pid), 'SIGKILL');
    if (!(await pollUntil(this.#clock, { periodMs: 10, timeoutMs: commandTimeoutMs }, () => !this.#send(''))))
      throw new AppError('timeout', `the nft that reads ${fifo} does not exit`);
  }

  async #isPresent({ ingressIpv4 }: NodeNetwork): Promise<boolean> {
    const { stdout } = await run('nft', [`list table ${table}`], { timeoutMs: commandTimeoutMs });
    this.#isOwned = stdout.includes('flags owner');
    return stdout.includes(` ${ingressIpv4} `);
  }

  async #start(): Promise<void> {
    if (!existsSync(this.#fifo)) await runOrThrow('mkfifo', ['-m', '600', this.#fifo]);
    // Open the FIFO for both reading and writing, so that nft counts as a writer and never reads end-of-file.
    const input = openSync(this.#fifo, 'r+');
    try {
      spawnProcess('nft', ['--interactive'], {
        descriptors: { 0: input },
        env: { HOME: dirname(this.#fifo) },
        cwd: '/',
        newSession: true,
      });
    } finally {
      closeSync(input);
    }
  }

  /** Writes commands to nft's FIFO, and returns false if no process is reading it. */
  #send(commands: string): boolean {
    let output: number | undefined;
    try {
      output = openSync(this.#fifo, constants.O_WRONLY | constants.O_NONBLOCK);
      writeSync(output, commands);
      return true;
    } catch {
      return false;
    } finally {
      if (output !== undefined) closeSync(output);
    }
  }
}

/**
 * Builds the nft script for the guard table, in which each line is a transaction. The second line creates a table without an owner on
 * kernels before 5.12, and fails harmlessly on later ones.
 */
function guardScript(own: NodeNetwork): string {
  const drops = ingressAddresses(own).flatMap((address) => {
    const [ip, length] = address.includes(':') ? ['ip6', 64] : ['ip', 16];
    return [
      `ct direction reply ct original ${ip} daddr ${address} drop`,
      `ct direction original ${ip} daddr ${address}/${length} drop`,
    ];
  });
  const rules = ['ct status & dnat == 0 accept', 'oifname "ts*" accept', 'oifname "lo" accept', ...drops];
  const commands = [
    // Add an empty NAT chain, because the kernel applies NAT to established connections only while some NAT chain exists.
    `add chain ${table} translate { type nat hook postrouting priority 101; }`,
    `add chain ${table} guard { type filter hook postrouting priority 0; }`,
    `flush chain ${table} guard`,
    ...rules.map((rule) => `add rule ${table} guard ${rule}`),
  ];
  return `create table ${table} { flags owner; }\ncreate table ${table}\n${commands.join('; ')}\n`;
}
