import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { Netlink, addressDump, changeLink, isNamespace, parseAddress, sourceAddressFor } from '../host/index.ts';
import type { Context } from './context.ts';
import { isEncrypted, mtuOf } from './host-plan.ts';
import { canonical } from './ip.ts';
import { readLinks } from './kernel.ts';
import { overlayMtu } from './overlay-plan.ts';
import { withoutPrefixLength, isBridge } from './records.ts';
import type { SandboxRecord } from './records.ts';
import { readUplinks } from './uplinks.ts';

const jumboMtu = 9216;

/** Keeps the model's view of the host's own network current, and container MTUs in line with it. */
export class Underlay {
  readonly #context: Context;
  readonly #lock = new KeyedLock();
  #appliedMtus = '';
  /** Called when the host's addresses or networks have changed. */
  onChange: () => void = () => undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Resolves to true if anything changed. */
  refresh(): Promise<boolean> {
    const { model, home } = this.#context;
    const snapshot = (): string => JSON.stringify([model.uplinks, model.underlayMtu, model.localVtep]);
    return this.#lock.run('', async () => {
      const before = snapshot();
      model.uplinks = await readUplinks(home, (name) => model.ownsLink(name));
      await this.#findVtep();
      await this.#resizeContainers();
      if (snapshot() === before) return false;
      this.onChange();
      return true;
    });
  }

  /** Finds this host among the nodes, and the local address and interface that carry its VXLAN traffic. */
  async #findVtep(): Promise<void> {
    const { model, home } = this.#context;
    const addresses = (await home.dump(addressDump.type, addressDump.body)).map(parseAddress);
    const indexOf = (wanted: string): number | undefined =>
      addresses.find(({ address }) => withoutPrefixLength(address) === wanted)?.index;
    const self =
      model.nodes.find(({ nodeId }) => nodeId === model.nodeId) ??
      model.nodes.find(({ network }) => indexOf(network.vtepAddress) !== undefined);
    if (self === undefined || self.network.vtepAddress === '') return;
    const advertised = canonical(self.network.vtepAddress);
    // Behind 1:1 NAT the advertised address is on no interface, and the kernel refuses to send from it.
    const source = indexOf(advertised) === undefined ? await sourceAddressFor(home, advertised) : undefined;
    const local = source ?? advertised;
    const link = (await readLinks(home)).find(({ index }) => index === indexOf(local));
    model.nodeId = self.nodeId;
    model.localVtep = local;
    if (link !== undefined) model.underlayMtu = Math.min(link.mtu, jumboMtu);
  }

  /** A veth silently drops frames that exceed its MTU, so the container's end must change with the host's. */
  async #resizeContainers(): Promise<void> {
    const mtus = this.#mtuInputs();
    if (mtus === this.#appliedMtus) return;
    this.#appliedMtus = mtus;
    for (const id of this.#context.model.sandboxes.keys()) await this.#resizeContainer(id);
  }

  /** Runs an operation that creates interfaces in a container, and corrects them if MTUs changed meanwhile. */
  async whileAttaching<T>(containerId: string, attach: () => Promise<T>): Promise<T> {
    const before = this.#appliedMtus;
    const result = await attach();
    if (this.#appliedMtus !== before) await this.#lock.run('', () => this.#resizeContainer(containerId));
    return result;
  }

  #mtuInputs(): string {
    const { model } = this.#context;
    const cluster = model.cluster();
    const encrypted = [...model.networks.values()].filter((network) => isEncrypted(network, cluster));
    return [model.uplinks.mtu, model.underlayMtu, ...encrypted.map(({ id }) => id)].join();
  }

  async #resizeContainer(containerId: string): Promise<void> {
    const { model, report } = this.#context;
    const sandbox = model.sandboxes.get(containerId);
    if (sandbox === undefined) return;
    await this.#resize(sandbox).catch((error: unknown) => report('failed to update the MTU of a container', { error }));
  }

  async #resize({ path, endpoints, request }: SandboxRecord): Promise<void> {
    if (request.mode !== 'networks' || !isNamespace(path)) return;
    const { model } = this.#context;
    using inside = Netlink.open(path);
    const links = await readLinks(inside);
    const changes = endpoints.flatMap(({ endpoint, port }) => {
      const network = model.networks.get(endpoint.networkId);
      const link = links.find(({ name }) => name === endpoint.device);
      if (network === undefined || link === undefined || port === '') return [];
      const mtu = isBridge(network) ? mtuOf(network, model.uplinks.mtu) : overlayMtu(network, model.cluster());
      // A container with CAP_NET_ADMIN may have lowered it on purpose.
      const fits = request.ownMaster === true ? link.mtu <= mtu : link.mtu === mtu;
      return fits ? [] : [changeLink(link.index, { mtu }, link.name)];
    });
    if (changes.length > 0) await inside.applyAll(changes, ['ENODEV']);
  }
}
