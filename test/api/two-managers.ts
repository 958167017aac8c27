import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import type { TestContext } from 'node:test';
import type { ApiContext } from '../../agent/engine-api/context.ts';
import { networkRoutes } from '../../agent/engine-api/networks.ts';
import { Router } from '../../agent/engine-api/http/router.ts';
import { makeServer } from '../../agent/engine-api/http/server.ts';
import { Cluster } from '../../agent/engine-api/swarm/cluster.ts';
import { clusterNetworks } from '../../agent/engine-api/swarm/networks.ts';
import { nodeRoutes } from '../../agent/engine-api/swarm/node-routes.ts';
import { serviceRoutes } from '../../agent/engine-api/swarm/service-routes.ts';
import { taskRoutes } from '../../agent/engine-api/swarm/task-routes.ts';
import type { NetworkInfo } from '../../agent/network/index.ts';
import { AuditLog, createControl, guardServices, LeaderClient, stackWriter } from '../../manager/api/index.ts';
import type { Leadership, RaftStatus } from '../../manager/raft/index.ts';
import { createMemoryStore, type Store } from '../../manager/store/index.ts';
import { issueFor } from '../../manager/testing/test-manager.ts';
import { startDeployer } from '../../manager/deployments/index.ts';
import { RequestHistory } from '../../manager/routes/index.ts';
import { createLog, systemClock, type Clock } from '../../proto/base/index.ts';
import { createRoot } from '../../proto/rpc/tls/certificates.ts';
import { AppError, serve, TlsListener, type Implementation, type Implementations } from '../../proto/rpc/index.ts';

export interface DockerApi {
  readonly cluster: Cluster;
  /** The status and the body. */
  call(path: string, method?: string, body?: object): Promise<string>;
}

/** Two managers that share a store, under a Raft that the test controls. The Docker API is on the host of `m1`. */
export class TwoManagers {
  readonly store: Store = createMemoryStore({ now: () => 1 });
  /** Simulates the quorum round trip. */
  confirm: () => Promise<void> = async () => undefined;
  reachable = [1, 2];
  /** Whether `m2` predates `Sync`. */
  isSecondOld = false;
  openStreams = 0;
  /** The networks that exist on the host of `m1`. */
  hostNetworks: NetworkInfo[] = [];
  /** The transport of each watch that `m2` has served. */
  readonly forwardedWatches: string[] = [];
  /** Each manager's services, behind its interceptor. */
  readonly services: Implementations[] = [];
  /** The local socket of `m1`. */
  socket = '';
  readonly #t: TestContext;
  readonly #addresses: string[] = [];
  readonly #listeners = new Set<(leadership: Leadership) => void>();
  #leaderId = 1;
  #term = 1;

  private constructor(t: TestContext) {
    this.#t = t;
  }

  static async start(t: TestContext): Promise<TwoManagers> {
    const managers = new TwoManagers(t);
    const directory = await mkdtemp(`${tmpdir()}/tallship-api-`);
    t.after(() => rm(directory, { recursive: true, force: true }));
    managers.socket = `${directory}/manager.sock`;
    const root = await createRoot('c', Date.now());
    await managers.store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', rootCertificate: root.certificate, formatVersion: 3 });
      for (const raftId of [1, 2]) {
        const [id, description] = [`m${raftId}`, { hostname: `host${raftId}` }];
        tx.create('NODE', { id, description, spec: { role: 'MANAGER' }, manager: { raftId } });
      }
    });
    for (const raftId of [1, 2]) await managers.#serve(raftId, await issueFor(root, `m${raftId}`, 'c'));
    return managers;
  }

  elect(raftId: number): void {
    this.#leaderId = raftId;
    this.#term += 1;
    for (const listener of this.#listeners) listener(this.#status(raftId));
  }

  startDeployer(): void {
    const deployer = startDeployer({
      store: this.store,
      clock: systemClock,
      log: createLog({ component: 'deployments', level: 'error' }),
      proxies: { nodes: () => [] },
      writer: stackWriter({ status: () => ({}) as RaftStatus }),
      requests: new RequestHistory(systemClock),
    });
    this.#t.after(() => deployer.stop());
  }

  async openApi(clock: Clock = systemClock): Promise<DockerApi> {
    const member = {
      nodeId: 'm1',
      clusterId: 'c',
      role: 'manager',
      advertiseAddress: '10.0.0.1',
      managers: [],
    } as const;
    const cluster = new Cluster({ member: () => member, managerSocket: this.socket, clock });
    const host = { networks: { listNetworks: () => this.hostNetworks } } as unknown as ApiContext;
    const routes = [
      ...[nodeRoutes, serviceRoutes, taskRoutes].flatMap((routesOf) => routesOf(cluster)),
      ...networkRoutes(host, clusterNetworks(cluster)),
    ];
    const server = makeServer(new Router(routes), { warn: () => undefined }, '0');
    await once(server.listen(0, '127.0.0.1'), 'listening');
    this.#t.after(() => {
      cluster.close();
      server.close().closeAllConnections();
    });
    const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const headers = { 'content-type': 'application/json' };
    return {
      cluster,
      async call(path, method = 'GET', body) {
        const response = await fetch(base + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
        return `${response.status} ${await response.text()}`;
      },
    };
  }

  #status(raftId: number): RaftStatus {
    const leading = raftId === this.#leaderId;
    const leader = { raftId: this.#leaderId, address: this.#addresses[this.#leaderId] };
    const members = leading ? this.reachable.map((id) => ({ raftId: id, progress: { reachable: true } })) : [];
    return { raftId, leading, leader, members, term: this.#term } as unknown as RaftStatus;
  }

  async #serve(raftId: number, credentials: Awaited<ReturnType<typeof issueFor>>): Promise<void> {
    const unused = (): never => assert.fail('these managers have no tunnels, logs or metrics');
    const raft = {
      status: () => this.#status(raftId),
      linearizableRead: () => this.confirm(),
      onLeaderChange: (listener: (leadership: Leadership) => void) => {
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
      },
    };
    const own = createControl({ store: this.store, raft, openTunnel: unused, readLogs: unused, readMetrics: unused });
    const Sync: Implementation<'Control'>['Sync'] = (stream, context) => {
      if (raftId === 2 && this.isSecondOld) throw new AppError('unsupported', 'unknown method');
      this.openStreams += 1;
      return own.Sync(stream, context).finally(() => (this.openStreams -= 1));
    };
    const Watch: Implementation<'Control'>['Watch'] = (request, context) => {
      if (raftId === 2) this.forwardedWatches.push(context.metadata.get('user-agent').length > 0 ? 'gRPC' : 'direct');
      return own.Watch(request, context);
    };
    const leader = new LeaderClient(raft, () => credentials);
    const { store } = this;
    const audit = new AuditLog({
      store,
      raft,
      leader,
      clock: systemClock,
      date: systemClock,
      log: { warn: () => undefined },
    });
    const unguarded = { Control: { ...own, Sync, Watch }, Audit: audit.service };
    const shared = { services: guardServices(unguarded, { store, raft, leader, audit }), onError: () => undefined };
    this.services.push(shared.services);
    const remote = await serve({ ...shared, address: '127.0.0.1:0', listener: new TlsListener(credentials) });
    const local = raftId === 1 ? await serve({ ...shared, address: `unix:${this.socket}` }) : undefined;
    this.#addresses[raftId] = `127.0.0.1:${remote.port}`;
    this.#t.after(async () => {
      await audit.stop();
      leader.close();
      await Promise.all([remote.stop(0), local?.stop(0)]);
    });
  }
}
