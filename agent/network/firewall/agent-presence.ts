/**
 * Lets an iptables rule ask whether the agent is stopped or frozen. The agent keeps renewing one entry in a list of the `recent` match,
 * and the kernel compares that entry's age, so nothing has to run when the agent ends.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { Reconciler } from '../../../proto/base/index.ts';
import { hasErrorCode, run } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { families } from '../ip.ts';
import { presenceLists } from './firewall-plan.ts';

const directory = '/proc/net/xt_recent';
const renewalMs = 2000;

export class AgentPresence {
  readonly #renewals: Reconciler;
  #isSupported: boolean | undefined;

  constructor({ clock, report }: Pick<BaseContext, 'clock' | 'report'>) {
    this.#renewals = new Reconciler({
      reconcile: () => (renew() ? renewalMs : undefined),
      onError: (error) => report("failed to renew the agent's entry; published ports prefer other nodes", { error }),
      clock,
    });
  }

  /** Whether the kernel has the match. A rule with a match that it lacks would make all other rules fail too. */
  async isSupported(): Promise<boolean> {
    if (this.#isSupported === undefined && !existsSync(directory))
      await run('modprobe', ['xt_recent']).catch(() => undefined);
    return (this.#isSupported ??= existsSync(directory));
  }

  /** Call this after each change of the rules, which may have created a list. The renewals end when no rule uses one. */
  announce(): Promise<void> {
    return this.#renewals.run().catch(() => undefined);
  }

  stop(): Promise<void> {
    return this.#renewals.stop();
  }
}

/** Returns whether any list exists. */
function renew(): boolean {
  const renewed = families.filter((family) => {
    const { name, address } = presenceLists[family];
    try {
      writeFileSync(`${directory}/${name}`, `+${address}\n`, { flag: 'r+' });
      return true;
    } catch (error) {
      if (hasErrorCode(error, 'ENOENT')) return false;
      throw error;
    }
  });
  return renewed.length > 0;
}
