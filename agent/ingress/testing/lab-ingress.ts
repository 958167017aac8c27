import { join } from 'node:path';
import { createLog, systemClock } from '../../../proto/base/index.ts';
import type { HostNetwork } from '../../network/index.ts';
import type { DesiredIngress } from '../config-replica.ts';
import { IngressNode, type IngressNodeOptions } from '../ingress-node.ts';
import type { OwnTask } from '../reach.ts';

/** What the leader and the rest of the agent would tell the ingress of a host. */
export interface TestIngress extends Omit<DesiredIngress, 'version'> {
  readonly isSick?: boolean;
  readonly ownTasks?: readonly OwnTask[];
}

/** The real ingress on a host of a `TestLab`. */
export class LabIngress {
  readonly #node: IngressNode;
  #setup: TestIngress | null = null;

  constructor(directory: string, network: HostNetwork) {
    this.#node = new IngressNode({
      runDirectory: directory,
      stateDirectory: directory,
      // Version 0 of a configuration is never saved.
      savedPath: join(directory, 'saved'),
      keyring: {} as IngressNodeOptions['keyring'],
      network,
      isSick: () => this.#setup?.isSick === true,
      ownTasks: () => this.#setup?.ownTasks ?? [],
      clock: systemClock,
      log: createLog({ component: 'test', level: 'silent' }),
      onChange: () => undefined,
    });
  }

  /** Null removes the proxy. A change of only the host's facts is left for the ingress to notice. */
  async set(setup: TestIngress | null): Promise<void> {
    const isSame = JSON.stringify(setup?.config) === JSON.stringify(this.#setup?.config);
    this.#setup = setup;
    if (setup === null) await this.#node.remove();
    else if (!isSame) this.#node.serve({ version: 0, config: setup.config, networks: setup.networks });
  }
}
