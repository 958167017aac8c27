import { join } from 'node:path';
import { Registry } from 'prom-client';
import { cipherOf } from '../proto/base/cipher.ts';
import { createLog } from '../proto/base/index.ts';
import type { Credentials } from '../proto/rpc/index.ts';
import type { ManagerConfig } from './config.ts';
import { isDiskOutdated } from './disk-check.ts';
import { openRaft, recoverRaft, type RaftNode, type RaftStart } from './raft/index.ts';
import { ReadLease } from './read-lease.ts';
import { restoreCluster, seedCluster } from './seed.ts';
import { clusterVersion, Store, type View } from './store/index.ts';
import { createPacer } from './store/pacer.ts';

export interface StateOptions {
  readonly config: ManagerConfig;
  readonly clusterId: string;
  readonly credentials: () => Credentials;
  readonly onFailure: (error: Error) => void;
}

const outdatedMessage =
  "this manager's disk is outdated, so it votes only while all managers are up; if one is lost for good, run `tsctl cluster recover` on the manager with the newest state";

/** Ends the process so that its agent rejoins the cluster through `managers`. */
export class LogLostError extends Error {
  readonly managers: readonly string[];

  constructor(managers: readonly string[]) {
    super('the Raft log was rolled back');
    this.managers = managers;
  }
}

export interface State {
  readonly store: Store;
  readonly raft: RaftNode;
  readonly lease: ReadLease;
  /** This member's Raft metrics. */
  readonly metrics: Registry;
}

/** Opens the store and its Raft member. A new cluster is bootstrapped from what the store holds before Raft opens. */
export async function openState(options: StateOptions): Promise<State> {
  const { config, clusterId, credentials, onFailure } = options;
  const log = createLog({ component: 'raft' });
  const opened: { lease?: ReadLease } = {};
  const store: Store = new Store({
    pace: createPacer(Date.now),
    proposer: {
      propose: async (data) => opened.lease?.propose(data) ?? store.apply([{ data }]),
    },
  });
  const snapshotFile = config.init?.snapshotFile;
  if (config.mode === 'init') {
    await (snapshotFile === undefined ? seedCluster(store, config) : restoreCluster(store, config, snapshotFile));
  }
  const directory = join(config.stateDirectory, 'raft');
  const cipher = cipherOf(config.dataKeys);
  if (config.mode === 'recover') {
    const { removed, epoch } = await recoverRaft(directory, cipher);
    log.warn({ removed, epoch }, 'recovered as the only manager; the other managers must leave and join again');
  }
  const metrics = new Registry();
  const { unconfirmedClaim: claim } = config;
  const raft = await openRaft({
    directory,
    cipher,
    clusterId,
    nodeId: config.nodeId,
    address: config.advertiseAddress,
    start: startOf(config, store),
    stateMachine: {
      apply: (entries) => store.apply(entries),
      capture: () => store.capture(),
      slowdown: () => slowdownOf(store.view()),
      timelines: () => store.view().cluster()?.timelines ?? [],
      snapshotSettings: () => store.view().cluster()?.spec,
      // Accept a snapshot without an end marker, because earlier versions of Tallship wrote none, and Raft has already checked these bytes.
      restore: (chunks) => store.restore(chunks, { mayLackEnd: true }),
    },
    isManager: (nodeId) => store.view().get('NODE', nodeId)?.spec.role === 'MANAGER',
    credentials,
    log,
    onFailure,
    isDiskOutdated:
      claim &&
      (async ({ address, nodeId }) => {
        const isOutdated = await isDiskOutdated(
          { address, credentials: credentials() },
          { claim, address: config.advertiseAddress.replace(/^\[|]?:\d+$/g, '') },
        );
        if (isOutdated === true) log.warn({ peer: nodeId }, outdatedMessage);
        // Before format version 4, treat no answer as "not outdated", because an older manager's answer may look like a failed connection.
        return isOutdated ?? (clusterVersion(store.view()) < 4 ? false : undefined);
      }),
    onLogLost: (managers) => onFailure(new LogLostError(managers)),
    // A leader before format version 4 cannot take a host back.
    canRejoin: () => clusterVersion(store.view()) >= 4,
    metrics,
  });
  const lease = new ReadLease({ raft, isHonored: () => clusterVersion(store.view()) >= 3 });
  opened.lease = lease;
  return { store, raft, lease, metrics };
}

/**
 * Returns the factor by which Raft's timeouts grow with the cluster. The managers of a large cluster pause for seconds, to collect garbage
 * or start a term. A needless election would make every agent reconnect, and that load would cause another.
 */
function slowdownOf(view: View): number {
  return 1 + Math.floor(Math.max(view.count('NODE') / 400, view.count('TASK') / 20_000));
}

function startOf({ mode, join: peers = [] }: ManagerConfig, store: Store): RaftStart {
  switch (mode) {
    case 'init':
      return { mode: 'bootstrap', epoch: store.view().cluster()?.epoch ?? 1 };
    case 'join':
      return { mode: 'join', peers };
    case 'restart':
    case 'recover':
      return { mode: 'restart' };
  }
}
