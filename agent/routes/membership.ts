import * as z from 'zod';
import type { Clock } from '../../proto/base/index.ts';
import type { ClusterSpecInput } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import { defaultDataPathPort, newClusterPools } from '../../proto/model/network/address-plan.ts';
import { isEqual, problemsOfCluster } from '../../proto/model/index.ts';
import { AppError, connect, decode, encode } from '../../proto/rpc/index.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import type { StateEncryption } from '../encryption/index.ts';
import { flag, integer, nil, text, texts, type Exchange } from '../engine-api/index.ts';
import { setAvailability, swarmSpec, toClusterSpec, type ClusterOptions } from '../engine-api/swarm/index.ts';
import type { Membership } from '../membership/index.ts';
import { route, type AgentRoute } from './route.ts';

/** The routes that join and leave a cluster, mostly at Docker's paths (`/swarm/*`). */

const planLeaveTimeoutMs = 3000;

const addresses = {
  ListenAddr: text,
  AdvertiseAddr: text,
  DataPathAddr: text,
  Availability: text,
};
const initRequest = z.object({
  ...addresses,
  DataPathPort: integer,
  DefaultAddrPool: texts,
  SubnetSize: integer,
  ForceNewCluster: flag,
  /** A Tallship extension that lets `ForceNewCluster` proceed even while the other managers respond. */
  Force: flag,
  Spec: nil(swarmSpec),
  AutoLockManagers: flag,
  /** A Tallship extension: the path on this host of a snapshot to restore. */
  SnapshotFile: text,
  /** A Tallship extension: the passphrase or key file content of an encrypted snapshot, in base64. */
  SnapshotKey: text,
});
const joinRequest = z.object({ ...addresses, RemoteAddrs: texts, JoinToken: text });

const defaultSubnetSize = 24;

export interface MembershipParts {
  readonly membership: Membership;
  readonly encryption: StateEncryption;
  readonly node?: () => Readonly<Record<'conditions' | 'inconclusiveTests', readonly Fault[]>> | undefined;
  readonly clock: Clock;
}

export function clusterOptions({ membership, encryption, node, clock }: MembershipParts): ClusterOptions {
  return {
    member: () => membership.member,
    lockReason: () => encryption.lockReason ?? membership.refusal,
    conditions: () => node?.()?.conditions ?? [],
    inconclusiveTests: () => node?.()?.inconclusiveTests ?? [],
    managerSocket: membership.managerSocket,
    clock,
  };
}

export function membershipRoutes(parts: MembershipParts): AgentRoute[] {
  const { membership } = parts;
  return [
    route('admin', 'POST', '/swarm/init', (exchange) => init(exchange, parts)),
    route('admin', 'POST', '/swarm/join', (exchange) => join(exchange, parts)),
    route('admin', 'POST', '/tallship/reconnect', async (exchange) => {
      const request = await exchange.json(z.object({ RemoteAddrs: texts, TakeOver: flag }));
      refuseLocked(parts);
      const managers = request.RemoteAddrs ?? [];
      await (request.TakeOver === true ? membership.takeOver(managers) : membership.reconnect(managers));
      exchange.send(200);
    }),
    route('admin', 'POST', '/swarm/leave', (exchange) => leave(exchange, parts)),
    route('admin', 'POST', '/tallship/address', async (exchange) => {
      refuseLocked(parts);
      await membership.move(addressesOf(await exchange.json(z.object(addresses))));
      exchange.send(200, { AdvertiseAddr: membership.member?.advertiseAddress });
    }),
  ];
}

async function leave(exchange: Exchange, parts: MembershipParts): Promise<void> {
  const { membership, encryption } = parts;
  if (encryption.lockReason !== undefined && exchange.flag('force')) {
    await encryption.discard();
    return exchange.send(200);
  }
  refuseLocked(parts);
  refuseLeaving(exchange, membership);
  const Warnings = await shortfallsOfLeaving(membership);
  await membership.leave(exchange.flag('force'));
  // Send a body only if there are warnings, because Docker's response has no body.
  exchange.send(200, Warnings.length === 0 ? undefined : { Warnings });
}

/**
 * Asks the managers for warnings about this node leaving. Returns no warnings if no manager answers, because a host must be able to leave a
 * cluster whose managers are gone or too old.
 */
async function shortfallsOfLeaving(membership: Membership): Promise<string[]> {
  if (membership.member === undefined) return [];
  const credentials = membership.credentials();
  const clients = membership.managerAddresses.map((address) => connect('VolumeRetention', { address, credentials }));
  const answers = clients.map((client) => client.planLeave({}, { timeoutMs: planLeaveTimeoutMs }));
  const answer = await Promise.any(answers).catch(() => undefined);
  for (const client of clients) client.close();
  return answer?.shortfalls ?? [];
}

function refuseLocked({ encryption: { lockReason } }: MembershipParts): void {
  if (lockReason !== undefined) throw new AppError('unavailable', lockReason);
}

async function init(exchange: Exchange, parts: MembershipParts): Promise<void> {
  const { membership, encryption } = parts;
  const request = await exchange.json(initRequest);
  refuseLocked(parts);
  if (request.ForceNewCluster === true) {
    refuseSettings(request);
    exchange.send(200, await membership.recover({ ...addressesOf(request), force: request.Force === true }));
    return;
  }
  refuseMember(exchange, membership);
  const availability = availabilityOf(request.Availability ?? '');
  const spec = specOf(request);
  const start = (snapshotFile: string | undefined): Promise<string> =>
    membership.init({ ...addressesOf(request), spec, ...(snapshotFile !== undefined && { snapshotFile }) });
  const { SnapshotFile: file, SnapshotKey: key } = request;
  const nodeId = await (key ? encryption.withDecrypted(file ?? '', Buffer.from(key, 'base64'), start) : start(file));
  if (availability !== 'ACTIVE') await setAvailability(clusterOptions(parts), nodeId, availability);
  if (spec.autolock || file !== undefined) await encryption.applyChange({ allowStale: true });
  exchange.send(200, nodeId);
}

async function join(exchange: Exchange, parts: MembershipParts): Promise<void> {
  const { membership } = parts;
  const request = await exchange.json(joinRequest);
  refuseLocked(parts);
  const managers = request.RemoteAddrs ?? [];
  const token = request.JoinToken ?? '';
  const availability = availabilityOf(request.Availability ?? '');
  if (await membership.isCutOffFrom(token, managers)) {
    if (availability !== 'ACTIVE') {
      throw new AppError('invalid', 'a node that reconnects keeps its availability; set it with `tsctl node update`');
    }
    await membership.reconnect(managers, addressesOf(request));
    exchange.send(200, { Reconnected: true });
    return;
  }
  refuseMember(exchange, membership);
  await membership.join({ ...addressesOf(request), managers, token, availability });
  exchange.send(200);
}

/**
 * Rejects `init` or `join` on a node that is already in a cluster. This applies only to clients other than `tsctl`, which get Docker's
 * message and status code because they may parse them.
 */
function refuseMember(exchange: Exchange, { member }: Membership): void {
  if (member === undefined || exchange.isOwnClient) return;
  throw new AppError(
    'unavailable',
    'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
  );
}

function refuseLeaving(exchange: Exchange, { member, refusal }: Membership): void {
  if (exchange.isOwnClient || refusal !== undefined) return;
  if (member === undefined) throw new AppError('unavailable', 'This node is not part of a swarm');
  if (member.role !== 'manager' || exchange.flag('force')) return;
  const risk =
    member.managers.length > 1
      ? 'The only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. Use `--force` to suppress this message.'
      : 'Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message. ';
  throw new AppError(
    'unavailable',
    `You are attempting to leave the swarm on a node that is participating as a manager. ${risk}`,
  );
}

type Addresses = { readonly [Key in keyof typeof addresses]?: z.infer<(typeof addresses)[Key]> };

function addressesOf(request: Addresses): { advertiseAddress: string; listenAddress: string; dataPathAddress: string } {
  return {
    advertiseAddress: request.AdvertiseAddr ?? '',
    listenAddress: request.ListenAddr ?? '',
    dataPathAddress: request.DataPathAddr ?? '',
  };
}

/**
 * Rejects cluster settings in a `ForceNewCluster` request, because a recovered cluster keeps its settings. The default availability and
 * subnet size are accepted, because Docker's clients always send them.
 */
function refuseSettings(request: z.infer<typeof initRequest>): void {
  const asked = {
    Availability: availabilityOf(request.Availability ?? '') !== 'ACTIVE',
    SubnetSize: ![0, defaultSubnetSize].includes(request.SubnetSize ?? 0),
    DataPathPort: ![0, defaultDataPathPort].includes(request.DataPathPort ?? 0),
    'DefaultAddrPool or Spec': !isEqual(specOf({ ...request, DataPathPort: 0, AutoLockManagers: false }), specOf({})),
    AutoLockManagers: request.AutoLockManagers === true,
    SnapshotFile: request.SnapshotFile !== undefined,
  };
  const names = Object.entries(asked).flatMap(([name, isAsked]) => (isAsked ? [name] : []));
  if (names.length === 0) return;
  throw new AppError(
    'invalid',
    `ForceNewCluster keeps the cluster settings: omit ${names.join(', ')}, and change them afterwards`,
  );
}

function specOf(request: Partial<z.infer<typeof initRequest>>): ClusterSpecInput {
  const subnetPrefix =
    request.SubnetSize === undefined || request.SubnetSize === 0 ? defaultSubnetSize : request.SubnetSize;
  const asked = request.DefaultAddrPool ?? [];
  // A subnet size without an address pool applies to the default pools.
  const addressPools =
    asked.length === 0 && subnetPrefix !== defaultSubnetSize
      ? newClusterPools(subnetPrefix)
      : asked.map((cidr) => ({ cidr, subnetPrefix }));
  const base = decode(
    'ClusterSpec',
    encode('ClusterSpec', { name: 'default', addressPools, dataPathPort: request.DataPathPort ?? 0 }),
  );
  const spec = toClusterSpec(request.Spec ?? {}, base);
  const problems = problemsOfCluster(spec);
  if (problems.length > 0) throw new AppError('invalid', problems.join('; '));
  return request.AutoLockManagers === true ? { ...spec, autolock: true } : spec;
}

function availabilityOf(name: string): 'ACTIVE' | 'PAUSE' | 'DRAIN' {
  const known = (['ACTIVE', 'PAUSE', 'DRAIN'] as const).find((value) => value === (name.toUpperCase() || 'ACTIVE'));
  if (known === undefined) throw new AppError('invalid', `availability "${name}" is not active, pause or drain`);
  return known;
}
