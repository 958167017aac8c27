import { existsSync, readFileSync } from 'node:fs';
import { quoteForShell } from '../../../proto/base/text/command-line.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { collectFacts, nodeIdOf, requireUnlocked } from '../checks/facts.ts';
import type { Host } from '../host.ts';
import { machineLock } from '../installer.ts';

const bootIdFile = '/proc/sys/kernel/random/boot_id';

/**
 * A script that prints something if the host needs a reboot. It also looks for a kernel installed since the boot, because Debian creates
 * /run/reboot-required for a new kernel only if unattended-upgrades is installed.
 */
const requiredScript = `set +e
ls /run/reboot-required
find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "@$(sed -n 's/^btime //p' /proc/stat)"
dnf --disablerepo='*' needs-restarting -r | grep '^Reboot is required'
true`;

/** The steps of `machine reboot` that run on one node's host. */
export class RebootHost {
  readonly name: string;
  readonly node: Node;
  readonly #host: Host;

  constructor(node: Node, host: Host) {
    this.name = node.description.hostname;
    this.node = node;
    this.#host = host;
  }

  connect(root: 'required' | 'optional'): Promise<void> {
    return this.#host.connect(root);
  }

  /** Throws unless the login still leads to the node. A host whose agent is broken is recognized by its name. */
  async verify(): Promise<void> {
    const facts = await collectFacts(this.#host);
    requireUnlocked(facts);
    if (facts.agent === undefined ? facts.hostname !== this.name : nodeIdOf(facts) !== this.node.id)
      throw new AppError('failedPrecondition', `${this.#host.name} is no longer that node`);
    if (!facts.hasSystemd) throw new AppError('failedPrecondition', 'the host does not run systemd');
  }

  bootId(): Promise<string> {
    return this.#host.run(`cat ${bootIdFile}`);
  }

  async runsThisCommand(): Promise<boolean> {
    return existsSync(bootIdFile) && readFileSync(bootIdFile, 'utf8').trim() === (await this.bootId());
  }

  async needsReboot(): Promise<boolean> {
    return (await this.#host.run(requiredScript)) !== '';
  }

  /**
   * Runs the user's update command on the host. The command survives a lost connection, and the lock keeps a later reboot from interrupting
   * it.
   */
  async update(command: string): Promise<void> {
    await this.#host.run(`trap '' HUP
      log=/var/log/tallship-update.log
      (umask 077; : >$log)
      DEBIAN_FRONTEND=noninteractive flock -o ${machineLock} bash -c -- ${quoteForShell(command)} </dev/null >>$log 2>&1 ||
        { echo "the update command failed with exit code $?; $log ends with:"; tail -n 20 $log; exit 1; } >&2`);
  }

  /** Whether the host is still running the boot with this ID. False once the host has begun to shut down, or has booted again. */
  async isRunningBoot(bootId: string): Promise<boolean> {
    return (await this.#host.run(`[ "$(systemctl is-system-running)" = stopping ] || cat ${bootIdFile}`)) === bootId;
  }

  async reboot(): Promise<void> {
    await this.#host.run(`flock -o ${machineLock} systemctl reboot`).catch((error: unknown) => {
      // Ignore a lost connection, because the shutdown may close it before the command returns.
      if (toAppError(error).code !== 'unavailable') throw error;
    });
  }

  /** Whether the host's manager is locked. Throws while the agent is still starting. */
  async isLocked(): Promise<boolean> {
    const state = await this.#host.run("tsctl info --format '{{.Swarm.LocalNodeState}}'");
    if (state === 'inactive') throw new AppError('unavailable', 'its agent has not resumed the cluster membership');
    return state === 'locked';
  }

  async unlock(key: string): Promise<void> {
    await this.#host.run('tsctl cluster unlock', [key]);
  }
}
