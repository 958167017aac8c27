import assert from 'node:assert/strict';
import { sign } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectBus } from 'nats';
import type { CredentialScopeInput } from '../proto/gen/tallship/v1/CredentialScope.ts';
import type { SubmitDeploymentRequestInput } from '../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { formatCapabilities, formatVersion } from '../proto/model/cluster/format-version.ts';
import { stackLabel } from '../proto/model/stacks/stack.ts';
import { actorHeader } from '../proto/rpc/rights/actor.ts';
import * as certificates from '../proto/rpc/tls/certificates.ts';
import { AppError, connect, NotLeaderError } from '../proto/rpc/index.ts';
import type { Client, ConnectOptions, Credentials, ServiceName } from '../proto/rpc/index.ts';
import { serviceDefinition } from '../proto/rpc/protocol.ts';
import { scopeRuleOf } from './api/rights/interceptor.ts';
import { issueFor, withRetries, pauseMs, TestManager } from './testing/test-manager.ts';

/** `foreign` is a manager of another cluster; `demoted` is a worker that still has its manager certificate. */
const outsiders = ['anonymous', 'foreign', 'revoked'] as const;
const admins = ['local', 'manager', 'operator', 'admin'] as const;
/** `deployer` and `stack-reader`, which is read-only, are limited to the stacks `shop*`. */
const deployers = [...admins, 'deployer'] as const;
const readers = [...admins, 'read-only'] as const;
const stackReaders = [...readers, 'deployer', 'stack-reader'] as const;
const nodes = ['manager', 'demoted', 'worker'] as const;
const roles = [...new Set([...outsiders, ...stackReaders, ...nodes])];
type Role = (typeof roles)[number];

/** Who may call each RPC, on any manager. Every other role must be denied. A change of this table needs a review. */
const access: Readonly<Record<string, readonly Role[]>> = {
  // These take a join token or proof of a node's key in the request instead.
  'CertificateAuthority.GetRoot': [...outsiders, ...nodes, 'local', 'operator'],
  'CertificateAuthority.Issue': [...outsiders, ...nodes, 'local', 'operator'],
  'Audit.ListAudit': admins,
  'Audit.ReportAction': admins,
  'Audit.AppendAudit': ['local', 'manager', 'operator'],
  'Control.Get': stackReaders,
  'Control.List': stackReaders,
  'Control.Watch': stackReaders,
  'Control.Logs': stackReaders,
  'Control.Metrics': readers,
  'Control.ListVolumes': stackReaders,
  'Control.ListData': stackReaders,
  'Control.ListPreviews': stackReaders,
  'Control.ListShortfalls': stackReaders,
  'Control.Tunnel': stackReaders,
  'Control.PlanDeployment': stackReaders,
  'Control.ListStackRevisions': stackReaders,
  'Control.GetStackVariables': stackReaders,
  'Control.RecordStackRevision': admins,
  'Control.DeleteCheckpoints': admins,
  'Control.RestoreStackRevision': admins,
  'Control.SubmitDeployment': deployers,
  'Control.WatchDeployment': stackReaders,
  'Control.Sync': admins,
  'Control.Change': deployers,
  'Control.RotateToken': admins,
  'Control.Rebalance': admins,
  'Control.Snapshot': admins,
  'Control.PlanVolumes': deployers,
  'Control.ForgetVolume': admins,
  'Control.AdoptVolume': admins,
  'Control.MergeVolume': admins,
  'Control.MoveVolume': admins,
  'Control.UpdateVolume': admins,
  'Control.FinishImport': admins,
  'Control.PlanRemoval': deployers,
  'Control.UpdateStackVariables': deployers,
  'Control.CreateCredential': admins,
  'Control.ListCredentials': admins,
  'Control.UpdateCredential': admins,
  'Control.RevokeCredential': admins,
  // Once a stream is open, Raft's own gate checks the sender of each message against the members.
  'RaftTransport.Stream': ['manager', 'demoted'],
  'RaftTransport.SendSnapshot': ['manager', 'demoted'],
  'RaftTransport.GetHistory': ['manager', 'demoted'],
  'RaftTransport.Join': ['manager'],
  'Telemetry.ReadFlows': readers,
  'Telemetry.ReadStats': readers,
  'Telemetry.ReadUsage': stackReaders,
  'Telemetry.GetTopology': readers,
  'Telemetry.ListOutages': readers,
  'Telemetry.GetTimeline': readers,
  'Backups.GetBackups': readers,
  'Backups.WatchBackups': readers,
  'Backups.ConfigureBackups': admins,
  'Backups.GetRecoveryKey': admins,
  'Backups.RunBackup': admins,
  'Backups.RunStackBackup': deployers,
  'Backups.RemoveBackup': admins,
  'Backups.VerifyBackups': admins,
  'Restores.GetRestore': readers,
  'Restores.StartRestore': admins,
  'Restores.CancelRestore': admins,
  'Operations.ListOperations': readers,
  'Operations.GetOperation': readers,
  'Operations.CancelOperation': admins,
  'Departures.PlanDeparture': readers,
  'Jobs.RunJob': deployers,
  'Ingress.GetIngress': stackReaders,
  'Ingress.WatchIngress': stackReaders,
  'Ingress.ConfigureIngress': admins,
  'Ingress.SetMaintenance': deployers,
  'FloatingIps.AddFloatingIp': admins,
  'FloatingIps.MoveFloatingIp': admins,
  'FloatingIps.RemoveFloatingIp': admins,
  'FloatingIps.ListFloatingIps': readers,
  'FloatingIps.WatchFloatingIps': readers,
  'FloatingLeases.Renew': nodes,
  'LogStore.Append': nodes,
  'StateEncryption.GetKeySettings': ['local'],
  'StateEncryption.UseDataKey': ['local'],
  'StateEncryption.RotateKeys': ['local', 'manager', 'operator'],
  'Certificates.ListCertificates': readers,
  'Certificates.WatchCertificates': readers,
  'Certificates.AddCertificate': admins,
  'Certificates.RemoveCertificate': admins,
  'Certificates.RenewCertificate': admins,
  'Notifications.GetNotifications': readers,
  'Notifications.ListProblems': stackReaders,
  'Notifications.Acknowledge': admins,
  'Notifications.SetTarget': admins,
  'Notifications.TestTarget': admins,
  'Notifications.RemoveTarget': admins,
  'Quorum.GetLeaderlessPeriod': ['manager'],
  'Quorum.ListQuorumProblems': nodes,
  'ImageRetention.List': nodes,
  'VolumeReplication.Promote': admins,
  'VolumeRetention.PlanLeave': nodes,
  'VolumeRetention.List': nodes,
  'VolumeRetention.Locate': nodes,
  'Dispatcher.Session': nodes,
  'Dispatcher.CheckClaim': nodes,
  'Dispatcher.GetNetworkState': nodes,
  'Dispatcher.AcceptTunnel': nodes,
  'Dispatcher.FetchContent': nodes,
  'Dispatcher.ReplicateContent': ['manager'],
  'Dispatcher.RenewLease': nodes,
  'Dispatcher.FindAttachableNetwork': nodes,
  'Dispatcher.ShutDown': nodes,
  'Dispatcher.AnnounceExit': nodes,
  'Dispatcher.Leave': nodes,
};

/** What the scoped callers ask for, so that only a missing right can deny it. The others send empty requests, which change nothing. */
const scopedRequests: Readonly<Record<string, object>> = {
  'Control.Get': { kind: 'SERVICE', reference: 'shop_web' },
  'Control.List': { kind: 'SERVICE' },
  'Control.Watch': { kinds: ['SERVICE'] },
};

const hourMs = 3600_000;
const callers = new Map<Role, Omit<ConnectOptions, 'address'>>();
const clients: { close(): void }[] = [];
let directory: string;
let root: certificates.KeyAndCertificate;
let manager: TestManager;
let follower: TestManager;

async function createCredential(
  name: string,
  role: string,
  lifetimeMs = hourMs,
  scope?: CredentialScopeInput,
): Promise<Credentials> {
  const { key, certificate } = await certificates.createClientCertificate(Date.now(), hourMs);
  await manager.control.createCredential({ name, role, lifetimeMs, certificate, ...(scope && { scope }) });
  return { key, certificate, root: root.certificate };
}

function open<Name extends ServiceName>(service: Name, caller: Role | Credentials, { config } = manager): Client<Name> {
  const options = typeof caller === 'string' ? callers.get(caller) : { credentials: caller };
  const address = caller === 'local' ? `unix:${config.socket}` : config.advertiseAddress;
  const client = connect(service, { address, actor: () => 'claimed', ...options });
  clients.push(client);
  return client;
}

function credentialsOf(role: Role): Credentials {
  return callers.get(role)?.credentials ?? assert.fail(`${role} has no certificate`);
}

/** Does what the leader's agent would, because scopes need the current format. */
async function raiseFormatVersion(): Promise<void> {
  const session = open('Dispatcher', 'manager').session();
  await session.write({ hello: { description: { hostname: 'm1', capabilities: formatCapabilities } } });
  while ((await manager.control.get({ kind: 'CLUSTER' })).cluster?.formatVersion !== formatVersion)
    await sleep(pauseMs);
  session.end();
}

async function joinManager(token: string): Promise<TestManager> {
  const { key, signingRequest } = await certificates.createSigningRequest();
  const { certificate, nodeId } = await open('CertificateAuthority', 'anonymous').issue({
    formatVersion,
    signingRequest,
    token,
  });
  return TestManager.prepare(join(directory, 'follower'), nodeId, { key, certificate, root: root.certificate });
}

function deployOf(stack: string): SubmitDeploymentRequestInput {
  const web = { name: `${stack}_web`, labels: { [stackLabel]: stack }, task: { container: { image: 'web' } } };
  return { stack, requestId: stack, desired: { services: [web] } };
}

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'ts-access-'));
  root = await certificates.createRoot('c', Date.now());
  const own = await issueFor(root, 'm1', 'c');
  manager = await TestManager.prepare(directory, 'm1', own);
  const init = { clusterId: 'c', rootKey: root.key, rootCertificate: root.certificate, spec: { name: 'test' } };
  await manager.start({ mode: 'init', init });
  const { cluster } = await withRetries(() => manager.control.get({ kind: 'CLUSTER' }));
  const add = (role: Role, pair: certificates.KeyAndCertificate): unknown =>
    callers.set(role, { credentials: { ...pair, root: root.certificate } });
  callers.set('anonymous', { root: root.certificate });
  const { key, signingRequest } = await certificates.createSigningRequest();
  const token = cluster?.workerToken ?? '';
  const { certificate, nodeId } = await open('CertificateAuthority', 'anonymous').issue({ signingRequest, token });
  const operator = { root, signingRequest, nodeId: 'op', clusterId: 'c', nowMs: Date.now(), lifetimeMs: hourMs };
  add('manager', own);
  add('worker', { key, certificate });
  add('demoted', await issueFor(root, nodeId, 'c'));
  add('operator', { key, certificate: await certificates.issueCertificate({ ...operator, role: 'operator' }) });
  add('foreign', await issueFor(await certificates.createRoot('c', Date.now()), 'm1', 'c'));
  add('admin', await createCredential('ci', 'admin'));
  add('read-only', await createCredential('viewer', 'read-only'));
  add('revoked', await createCredential('former', 'admin'));
  await manager.control.revokeCredential({ name: 'former' });
  await raiseFormatVersion();
  add('deployer', await createCredential('pipeline', 'deployer', hourMs, { stacks: ['shop*'] }));
  add('stack-reader', await createCredential('tester', 'read-only', hourMs, { stacks: ['shop*'] }));
  for (const stack of ['hidden', 'shop']) await manager.control.submitDeployment(deployOf(stack));
  follower = await joinManager(cluster?.managerToken ?? '');
  await follower.start({ mode: 'join', join: [manager.config.advertiseAddress] });
  await withRetries(() => follower.control.get({ kind: 'CLUSTER' }));
});

after(async () => {
  for (const client of clients) client.close();
  await Promise.all([manager.dispose(), follower.dispose()]);
  await rm(directory, { recursive: true, force: true });
});

describe('a client credential', () => {
  it('is the actor of its changes, whatever name it claims', async () => {
    const change = { action: 'CREATE', object: { config: { spec: { name: 'c', data: Buffer.from('x') } } } } as const;
    let actor = '';
    for await (const event of manager.control.watch({ kinds: ['CONFIG'] })) {
      if (event.action === 'CAUGHT_UP') await open('Control', 'admin').change({ changes: [change] });
      ({ actor } = event);
      if (event.action === 'CREATED') break;
    }
    assert.equal(actor, 'credential:ci');
  });

  it('may add that a change comes from the dashboard, and nothing else', async () => {
    const change = { action: 'CREATE', object: { config: { spec: { name: 'd', data: Buffer.from('x') } } } } as const;
    const metadata = actorHeader('credential:other/dashboard');
    let actor = '';
    for await (const event of manager.control.watch({ kinds: ['CONFIG'] })) {
      if (event.action === 'CAUGHT_UP') await open('Control', 'admin').change({ changes: [change] }, { metadata });
      ({ actor } = event);
      if (event.object?.config?.spec.name === 'd') break;
    }
    assert.equal(actor, 'credential:ci/dashboard');
  });

  it('gets no join tokens, secrets or registry logins when it is read-only', async () => {
    const secret = { spec: { name: 's', data: Buffer.from('password') } };
    const service = { spec: { name: 'web', task: { container: { image: 'web', registryAuth: 'bG9naW4=' } } } };
    await manager.control.change({ changes: [{ object: { secret } }, { object: { service } }] });
    const viewer = open('Control', 'read-only');
    const seen: unknown[] = [await viewer.get({ kind: 'CLUSTER' }), await viewer.list({ kind: 'CLUSTER' })];
    for await (const { action, object } of viewer.watch({})) {
      if (action === 'CAUGHT_UP') break;
      seen.push(object, object?.secret?.spec.data.toString());
    }
    assert.match(JSON.stringify(seen), /"name":"web"/);
    assert.doesNotMatch(JSON.stringify(seen), /TSTKN|PRIVATE KEY|password|bG9naW4/);
    assert.match(JSON.stringify(await open('Control', 'admin').get({ kind: 'CLUSTER' })), /TSTKN/);
    assert.deepEqual((await viewer.planVolumes({ dryRun: true })).errors, []);
  });

  it('loses its open streams when it is revoked, even if its name is reused', async () => {
    const credentials = await createCredential('laptop', 'admin');
    await assert.rejects(async () => {
      for await (const { action } of open('Control', credentials).watch({})) {
        if (action !== 'CAUGHT_UP') continue;
        await manager.control.revokeCredential({ name: 'laptop' });
        await createCredential('laptop', 'admin');
      }
    }, AppError);
    await assert.rejects(open('Control', credentials).list({ kind: 'NODE' }), { code: 'unauthenticated' });
  });

  it("expires at the recorded time, not at the certificate's", async () => {
    const credentials = await createCredential('brief', 'admin', 1000);
    await assert.rejects(Readable.from(open('Control', credentials).watch({})).toArray(), AppError);
    await assert.rejects(open('Control', credentials).list({ kind: 'NODE' }), { code: 'unauthenticated' });
  });

  it('works if the clock was fast when its certificate was made', async () => {
    const { key, certificate } = await certificates.createClientCertificate(Date.UTC(2099, 0), hourMs);
    await manager.control.createCredential({ name: 'early', role: 'read-only', lifetimeMs: hourMs, certificate });
    const { cluster } = await open('Control', { key, certificate, root: root.certificate }).get({ kind: 'CLUSTER' });
    assert.ok(cluster?.id);
  });

  it('needs a free name, a known role and a lifetime', async () => {
    await assert.rejects(createCredential('ci', 'admin'), { code: 'alreadyExists' });
    await assert.rejects(createCredential('a b', 'admin'), /invalid credential name/);
    await assert.rejects(createCredential('new', 'manager'), /admin or read-only/);
    await assert.rejects(createCredential('new', 'admin', 0), /lifetime/);
  });

  it('cannot be renewed into a node certificate', async () => {
    const { signingRequest } = await certificates.createSigningRequest();
    const renew = ({ key, certificate: previousCertificate }: Credentials): Promise<{ role: string }> => {
      const proof = sign('sha256', Buffer.from(signingRequest), key);
      return open('CertificateAuthority', 'anonymous').issue({ signingRequest, previousCertificate, proof });
    };
    assert.equal((await renew(credentialsOf('worker'))).role, 'WORKER');
    await assert.rejects(renew(credentialsOf('admin')), /not issued by this cluster/);
    await assert.rejects(renew(credentialsOf('operator')), /only the certificates of nodes/);
  });

  it('is rejected by NATS', { timeout: 120_000 }, async () => {
    const isAccepted = ({ key, certificate: cert, root: ca }: Credentials): Promise<boolean> =>
      connectBus({
        servers: `localhost:${manager.config.busPorts?.client}`,
        tls: { key, cert, ca },
        reconnect: false,
      }).then(
        (connection) => connection.close().then(() => true),
        () => false,
      );
    while (!(await isAccepted(credentialsOf('manager')))) await sleep(pauseMs);
    assert.equal(await isAccepted(credentialsOf('admin')), false);
  });
});

describe('a follower', () => {
  it("has the leader store a credential's name with its deployment", async () => {
    const { node } = await follower.control.get({ kind: 'NODE', reference: follower.config.nodeId });
    assert.equal(node?.manager?.leader, false);
    await open('Control', 'deployer', follower).submitDeployment(deployOf('shop-2'));
    const [status] = await Readable.from(manager.control.watchDeployment({ stack: 'shop-2' }))
      .take(1)
      .toArray();
    assert.equal(status.actor, 'credential:pipeline');
  });

  it('has the leader limit a credential to its stacks', async () => {
    await assert.rejects(open('Control', 'deployer', follower).submitDeployment(deployOf('blog')), {
      code: 'forbidden',
    });
    for (const role of ['deployer', 'stack-reader'] as const) {
      const control = open('Control', role, follower);
      assert.ok(await control.get({ kind: 'SERVICE', reference: 'shop_web' }));
      await assert.rejects(control.get({ kind: 'SERVICE', reference: 'hidden_web' }), { code: 'notFound' });
    }
    assert.ok(await open('Control', 'read-only', follower).get({ kind: 'SERVICE', reference: 'hidden_web' }));
  });
});

type Call = Partial<AsyncIterable<unknown>> & {
  end?(): void;
  write?(message: object): Promise<void>;
  answer?: unknown;
};

const connections = new Map<string, object>();

/** Whether a call gets past access control. It may well fail afterwards, because its request is incomplete. */
async function isAdmitted(rpc: string, role: Role, target: TestManager): Promise<boolean> {
  const [service, name] = rpc.split('.') as [ServiceName, string];
  const key = `${service} ${role} ${target.config.nodeId}`;
  const client = connections.get(key) ?? open(service, role, target);
  connections.set(key, client);
  const isScoped = role === 'deployer' || role === 'stack-reader';
  const request = isScoped ? (scopedRequests[rpc] ?? { stack: 'shop' }) : {};
  const method: (...args: object[]) => Call = Reflect.get(client, name.charAt(0).toLowerCase() + name.slice(1));
  const { requestStream: isStreaming, isForwarded } = serviceDefinition(service)[name] ?? assert.fail(rpc);
  const done = new AbortController();
  const options = { signal: done.signal };
  try {
    const call = isStreaming ? method(options) : method(request, options);
    call.write?.({}).catch(() => undefined);
    if (isStreaming) call.end?.();
    const answer = await Promise.resolve(call[Symbol.asyncIterator]?.().next() ?? call.answer ?? call);
    if (isScoped) assert.doesNotMatch(JSON.stringify(answer), /hidden/);
    return true;
  } catch (error) {
    assert.ok(error instanceof AppError, String(error));
    // A follower sends agents to the leader. A forwarded call gets this answer only during an election.
    if (error instanceof NotLeaderError) {
      await sleep(pauseMs);
      const other = target === follower ? manager : follower;
      return await isAdmitted(rpc, role, isForwarded ? target : other);
    }
    // The dispatcher admits a node, and then limits it to what its tasks need.
    if (error.message.startsWith('no task on this node')) return true;
    return !['forbidden', 'unauthenticated', 'unsupported'].includes(error.code);
  } finally {
    done.abort();
  }
}

const methods = globSync(join(import.meta.dirname, '../proto/tallship/**/*.proto'))
  .flatMap((file) => (readFileSync(file, 'utf8').match(/(?<=^service )\w+/gm) ?? []) as ServiceName[])
  // This throws for a method that declares no role.
  .flatMap((service) =>
    Object.entries(serviceDefinition(service)).map(([name, { role }]) => ({ service, name, role })),
  );

describe('access to RPCs', () => {
  it('has a row in the table for every RPC of every service', () => {
    assert.deepEqual(
      Object.keys(access).toSorted(),
      methods.map(({ service, name }) => `${service}.${name}`).toSorted(),
    );
  });

  it('has a scoped rule for every method of a deployer, and for no other', () => {
    for (const { service, name, role } of methods) {
      const rpc = `${service}.${name}`;
      const hasRule = scopeRuleOf(service, name) !== undefined;
      assert.equal(hasRule, access[rpc]?.includes('deployer'), rpc);
      assert.ok(hasRule || role !== 'deployer', `${rpc} has no rule`);
    }
  });

  for (const [rpc, allowed] of Object.entries(access)) {
    it(`${rpc} admits only ${allowed.join(', ')}`, { timeout: 120_000 }, async () => {
      for (const [name, target] of Object.entries({ follower, leader: manager })) {
        const verdicts = await Promise.all(roles.map((role) => isAdmitted(rpc, role, target)));
        const admitted = roles.filter((_, index) => verdicts[index]);
        assert.deepEqual({ [name]: admitted.toSorted() }, { [name]: allowed.toSorted() });
      }
    });
  }
});
