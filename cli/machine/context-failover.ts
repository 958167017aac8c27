import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { tsctl } from '../../proto/base/text/command-line.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { ContextStore } from '../client/context-store.ts';
import { formatEndpoint, parseEndpoint, type Endpoint } from '../client/endpoint.ts';
import type { KnownCluster, KnownManager } from '../client/known-cluster.ts';
import type { Route, Routing } from '../client/remote/remote.ts';
import type { Target } from '../client/target.ts';
import { note, type Io } from '../base/io.ts';
import { LoginStore, type SavedLogin } from './logins.ts';

/** The most workers that are tried when no known manager answers. Each worker that does not answer costs a connection timeout. */
const workersTriedMax = 5;
/** In a cluster of up to this many nodes, every command refreshes the list of managers by listing the nodes alongside its first call. */
const smallClusterNodesMax = 100;
const largeClusterRefreshMs = 60_000;

/** The hosts through which a context reaches its cluster: its own endpoints, and the managers that it has learned of. */
export class Failover implements Routing {
  readonly routes: readonly Route[];
  readonly #io: Io;
  readonly #name: string;
  readonly #endpoints: readonly Endpoint[];
  readonly #store: ContextStore;
  readonly #logins: readonly SavedLogin[];
  #known: KnownCluster | undefined;

  constructor(io: Io, name: string, { endpoints, sshOptions = [] }: Target) {
    this.#io = io;
    this.#name = name;
    this.#endpoints = endpoints;
    this.#store = new ContextStore(io.env);
    this.#known = this.#store.knownCluster(name);
    this.#logins = endpoints[0]?.kind === 'ssh' ? readLogins(io, name) : [];
    const own = endpoints.map((endpoint) => ({
      endpoint,
      sshOptions: this.#loginAt(endpoint)?.sshOptions ?? sshOptions,
    }));
    const isFormer = ({ endpoint }: Route): boolean =>
      this.#known?.formerManagers.includes(formatEndpoint(endpoint)) === true;
    const learned = this.#learnedRoutes(own).filter(({ endpoint }) => !endpoints.some((one) => isSame(one, endpoint)));
    this.routes = [...own.filter((route) => !isFormer(route)), ...learned, ...own.filter(isFormer)];
  }

  /** Whether the cluster is known to have a manager other than the first endpoint. */
  get hasOtherManagers(): boolean {
    const [first] = this.#endpoints;
    return first !== undefined && this.#known?.managers.some((manager) => !this.#leadsTo(first, manager)) === true;
  }

  get wantsNodes(): boolean {
    const known = this.#known;
    if (known === undefined || known.nodeIds.length <= smallClusterNodesMax) return true;
    return Math.abs(this.#io.clock.now() - known.listedAtMs) > largeClusterRefreshMs;
  }

  admit(endpoint: Endpoint, clusterId: string): void {
    const known = this.#known;
    if (known === undefined || known.id === '' || known.id === clusterId) return;
    const isOwn = this.#endpoints.includes(endpoint);
    // Accept one of the context's own endpoints that is in no cluster. Cluster commands cannot run there, and the user needs it for
    // `cluster unlock` or `cluster join`.
    if (clusterId === '' && isOwn) return;
    if (clusterId === '')
      throw new AppError('failedPrecondition', 'this host is an older worker, is locked, or has left the cluster');
    const context = `context "${this.#name}"`;
    if (isOwn && known.nodeIds.length === 1) {
      note(this.#io, `warning: the only host of ${context} is now in another cluster, which this command uses`);
      this.#known = undefined;
      return this.#write(() => this.#store.forgetCluster(this.#name));
    }
    throw new AppError(
      'failedPrecondition',
      `this host is now in another cluster; to use that one in ${context}, run \`${tsctl('context', 'update', this.#name, formatEndpoint(endpoint))}\``,
    );
  }

  /** Records the managers among all nodes of a cluster, and which logins belong to nodes that it no longer lists. */
  learn(id: string, nodes: readonly Node[]): void {
    const before = this.#known?.id === id ? this.#known : undefined;
    const nodeIds = nodes.map((node) => node.id).toSorted();
    const managers = nodes
      .filter(({ spec }) => spec.role === 'MANAGER')
      .map(({ id: nodeId, description: { hostname }, status: { address }, manager }) => {
        const apiAddress = manager?.address || (isIP(address) === 6 ? `[${address}]` : address);
        return { nodeId, hostname, address, apiAddress };
      })
      .toSorted((a, b) => a.hostname.localeCompare(b.hostname));
    // Save nothing if an SSH host could not name its cluster, because that would erase the cluster ID against which the other hosts are
    // checked.
    if (managers.length === 0 || (id === '' && this.#endpoints[0]?.kind === 'ssh')) return;
    const isAmong = (endpoint: Endpoint, list: readonly KnownManager[] = []): boolean =>
      list.some((manager) => this.#leadsTo(endpoint, manager));
    const formerManagers = this.#endpoints
      .filter((one) => isAmong(one, before?.managers) || before?.formerManagers.includes(formatEndpoint(one)))
      .filter((one) => !isAmong(one, managers))
      .map(formatEndpoint);
    const known = { id, nodeIds, managers, formerManagers, listedAtMs: this.#io.clock.now() };
    const isUnchanged = isDeepStrictEqual(before, { ...known, listedAtMs: before?.listedAtMs });
    if (isUnchanged && nodes.length <= smallClusterNodesMax) return;
    this.#known = known;
    this.#write(() => {
      this.#store.saveKnownCluster(this.#name, known);
      // Only a node that was listed before can be absent, because another command may be adding a machine right now.
      const [logins, listed] = [new LoginStore(this.#io), new Set(nodeIds)];
      for (const nodeId of listed.symmetricDifference(new Set(before?.nodeIds)))
        logins.setAbsent(nodeId, !listed.has(nodeId));
    });
  }

  /**
   * The routes to try after the context's own endpoints: the known managers, and then a few workers, which may have been promoted since the
   * last command.
   */
  #learnedRoutes(own: readonly Route[]): Route[] {
    if (this.#known === undefined) return [];
    const { managers, nodeIds } = this.#known;
    const others = managers.filter((manager) => !own.some(({ endpoint }) => this.#leadsTo(endpoint, manager)));
    const workers = this.#logins.filter(
      ({ nodeId }) => nodeIds.includes(nodeId) && !managers.some((manager) => manager.nodeId === nodeId),
    );
    return [...others.flatMap((manager) => this.#routesTo(manager, own)), ...workers.slice(0, workersTriedMax)];
  }

  /**
   * The routes to a manager. Without a saved login, the manager is assumed to be reachable in the same way as the context's first endpoint.
   */
  #routesTo(manager: KnownManager, [first]: readonly Route[]): Route[] {
    const login = this.#logins.find(({ nodeId }) => nodeId === manager.nodeId);
    if (login !== undefined) return [login];
    if (first?.endpoint.kind !== 'ssh') return routeAt(`tcp://${manager.apiAddress}`, []);
    const { endpoint, sshOptions } = first;
    const [label = '', ...domain] = endpoint.host.split('.');
    // If the first endpoint is a node's hostname, try the manager's hostname before its address, because the user may have no route to the
    // cluster's internal addresses.
    const isNamed =
      this.#loginAt(endpoint)?.hostname === label ||
      this.#known?.formerManagers.includes(formatEndpoint(endpoint)) === true ||
      this.#known?.managers.some(({ hostname }) => hostname.split('.')[0] === label) === true;
    const name = [manager.hostname, ...(manager.hostname.includes('.') ? [] : domain)].join('.');
    const hosts = isNamed && isIP(endpoint.host) === 0 ? [name, manager.address] : [manager.address];
    return hosts.flatMap((host) =>
      // Skip names with unusual characters, because nodes choose their own names and ssh substitutes them into ProxyCommand.
      /^[\w.:-]+$/.test(host) ? routeAt(formatEndpoint({ ...endpoint, host }), sshOptions) : [],
    );
  }

  #leadsTo(endpoint: Endpoint, { nodeId, hostname, address }: KnownManager): boolean {
    const login = this.#loginAt(endpoint);
    if (login !== undefined) return login.nodeId === nodeId;
    if (endpoint.kind === 'unix') return false;
    return endpoint.host === address || endpoint.host === hostname || endpoint.host.startsWith(`${hostname}.`);
  }

  #loginAt(endpoint: Endpoint): SavedLogin | undefined {
    return this.#logins.find((login) => isSame(login.endpoint, endpoint));
  }

  /**
   * Runs a write to the client configuration and ignores its failure. A read-only configuration directory, as in a CI job, must not fail
   * the command.
   */
  #write(write: () => void): void {
    try {
      write();
    } catch (error) {
      const { message } = toAppError(error);
      if (this.#io.env['TALLSHIP_DEBUG'] !== undefined) note(this.#io, `cannot save the list of managers: ${message}`);
    }
  }
}

function readLogins(io: Io, context: string): SavedLogin[] {
  try {
    return new LoginStore(io).inContext(context);
  } catch (error) {
    note(io, `warning: ${toAppError(error).message}`);
    return [];
  }
}

function isSame(a: Endpoint, b: Endpoint): boolean {
  return formatEndpoint(a) === formatEndpoint(b);
}

/** The route for a URL, or an empty list if the URL is invalid, as for a node that has not reported its address yet. */
function routeAt(url: string, sshOptions: readonly string[]): Route[] {
  try {
    return [{ endpoint: parseEndpoint(url), sshOptions }];
  } catch {
    return [];
  }
}
