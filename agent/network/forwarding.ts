import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { families } from './ip.ts';
import type { Family } from './ip.ts';
import { enableForwarding, isForwardingDisabled } from './sysctl.ts';

/**
 * Enables IP forwarding for containers only. Marker files remember across agent restarts which families the host did not forward before;
 * like the sysctls, they do not survive a reboot.
 */
export class Forwarding {
  readonly #runDirectory: string;

  constructor(runDirectory: string) {
    this.#runDirectory = runDirectory;
    mkdirSync(runDirectory, { recursive: true });
  }

  /** Families whose FORWARD policy must be DROP. */
  restricted(): Family[] {
    return families.filter((family) => existsSync(this.#marker(family)));
  }

  /** The firewall is applied first, so the host is never an open router. */
  async enable(applyFirewall: () => Promise<void>): Promise<void> {
    const disabled = families.filter(isForwardingDisabled);
    if (disabled.length === 0) return;
    for (const family of disabled) writeFileSync(this.#marker(family), '');
    await applyFirewall();
    for (const family of disabled) enableForwarding(family);
  }

  #marker(family: Family): string {
    return join(this.#runDirectory, `enabled-${family}-forwarding`);
  }
}
