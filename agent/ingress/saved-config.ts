import { readFile, rm } from 'node:fs/promises';
import type { Log } from '../../proto/base/index.ts';
import type { SavedIngress } from '../../proto/gen/tallship/v1/SavedIngress.ts';
import { proxyEndpointId } from '../../proto/model/routes/ingress-nodes.ts';
import { isEqual } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Keyring } from '../encryption/index.ts';
import { writeFileAtomic } from '../host/index.ts';
import type { HostNetwork } from '../network/index.ts';
import type { DesiredIngress } from './config-replica.ts';

export interface SavedConfigOptions {
  readonly savedPath: string;
  readonly network: Pick<HostNetwork, 'model' | 'applyNodes' | 'applyNetwork'>;
  readonly keyring: Pick<Keyring, 'keys' | 'encryptCredentials' | 'decryptCredentials'>;
  readonly log: Log;
}

/**
 * The saved ingress configuration, from which a node serves after a reboot without managers. It holds private keys, so it is encrypted like
 * the node's credentials.
 */
export class SavedConfig {
  readonly #options: SavedConfigOptions;
  #written: unknown;

  constructor(options: SavedConfigOptions) {
    this.#options = options;
  }

  /** Saves the configuration, unless both it and the encryption keys are the same as in the last call. */
  async save({ config, networks: assigned }: DesiredIngress): Promise<void> {
    const { savedPath, network, keyring } = this.#options;
    const { nodeId, nodes } = network.model;
    const states = [...Map.groupBy(config.servers, ({ networkId }) => networkId)].map(([networkId, servers]) => {
      const index = network.model.states.get(networkId);
      const own = index?.select([proxyEndpointId(nodeId, networkId)]) ?? [];
      return { networkId, endpoints: [...own, ...servers.flatMap(({ address }) => index?.endpointAt(address) ?? [])] };
    });
    const networks = assigned.filter(({ id }) =>
      network.model.states.get(id)?.endpoints.has(proxyEndpointId(nodeId, id)),
    );
    const saved = { nodeId, config, nodes: [...nodes], networks, states };
    const written = [saved, keyring.keys];
    if (isEqual(written, this.#written)) return;
    const text = Buffer.from(encode('SavedIngress', saved)).toString('base64');
    await writeFileAtomic(savedPath, keyring.encryptCredentials(text));
    this.#written = written;
  }

  /**
   * Reads the saved configuration, and restores the nodes and overlay networks that the host lost in a reboot. Returns undefined if the
   * file is unreadable or belongs to another node.
   */
  async restore(): Promise<DesiredIngress | undefined> {
    const { network, log } = this.#options;
    const { model } = network;
    const saved = await this.#read().catch((err: unknown) => {
      log.warn({ err }, 'cannot read the saved ingress configuration; waiting for a manager');
    });
    if (saved?.nodeId !== model.nodeId) return undefined;
    // Only log a failure, because the network's own reconcilers retry.
    const onError = (err: unknown): void => log.warn({ err }, "failed to restore the ingress proxy's networks");
    if (model.nodes.length === 0) await network.applyNodes(saved.nodes).catch(onError);
    for (const state of saved.states) {
      const lost = saved.networks.find(({ id }) => id === state.networkId && !model.states.has(id));
      if (lost !== undefined) await network.applyNetwork(lost, state).catch(onError);
    }
    const running = new Set(
      [...model.sandboxes.values()].flatMap(({ endpoints }) => endpoints.map(({ endpoint }) => endpoint.endpointId)),
    );
    const local = saved.states.flatMap(({ endpoints }) => endpoints).filter(({ nodeId }) => nodeId === model.nodeId);
    // Leave out this node's own tasks that are not running. They did not survive the reboot, and only a manager can replace them.
    const dead = new Set(local.flatMap(({ id, ipv4 }) => (running.has(id) ? [] : ipv4)));
    const servers = saved.config.servers.filter(({ address }) => !dead.has(address));
    return { version: 0, config: { ...saved.config, servers }, networks: saved.networks };
  }

  async remove(): Promise<void> {
    const { savedPath } = this.#options;
    for (const path of [`${savedPath}.tmp`, savedPath]) await rm(path, { force: true });
  }

  async #read(): Promise<SavedIngress> {
    const { savedPath, keyring } = this.#options;
    return decode('SavedIngress', Buffer.from(keyring.decryptCredentials(await readFile(savedPath, 'utf8')), 'base64'));
  }
}
