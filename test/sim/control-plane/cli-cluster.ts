import assert from 'node:assert/strict';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import { createControl } from '../../../manager/api/index.ts';
import { departuresService } from '../../../manager/api/cluster/departure.ts';
import { operationsService } from '../../../manager/api/data/operations.ts';
import { promoteVolume } from '../../../manager/api/data/volume-replication.ts';
import { jobsService } from '../../../manager/api/services/run-job.ts';
import { probesFor } from '../../../manager/notifications/testing/notified.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { asHolder, guarded } from '../../../manager/testing/guarded.ts';
import type { LatestReports } from '../../../manager/volumes/index.ts';
import { noLogs } from '../../../manager/testing/no-logs.ts';
import type { ClientCredentialInput } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { Implementations } from '../../../proto/rpc/index.ts';
import { SimulatedCluster } from './cluster.ts';
import { Terminal } from './terminal.ts';

/** A simulated cluster of two nodes that the real `tsctl` talks to. */
export interface CliCluster {
  readonly cluster: SimulatedCluster;
  /** The working directory of `tsctl`. */
  readonly directory: string;
  readonly terminal: Terminal;
  /** `file` is the command's standard input. */
  readonly tsctl: (line: string, file?: object, signal?: AbortSignal) => Promise<Outcome>;
  /** Runs a command on a terminal, and types the answer. */
  readonly answer: (line: string, typed: string) => Promise<Outcome>;
  readonly stop: () => Promise<void>;
}

export async function startCliCluster(formatVersion: number): Promise<CliCluster> {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const cli = await attachCli(cluster);
  return { ...cli, stop: () => cli.stop().then(() => cluster.stop()) };
}

/** Serves a cluster that the caller stops. */
export async function attachCli(
  cluster: SimulatedCluster,
  more: Implementations = {},
  latestReports?: LatestReports,
  methods: Partial<Implementations['Control']> = {},
  /** Without it, `tsctl` is root. */
  credential?: ClientCredentialInput,
): Promise<CliCluster> {
  const unused = (): never => assert.fail('the simulated cluster has no tunnels, logs or metrics');
  const members = cluster.store
    .view()
    .managers()
    .map(({ id, manager }) => ({ ...manager, nodeId: id }));
  const raft = {
    status: () => ({ members, leading: true }) as unknown as RaftStatus,
    linearizableRead: async () => undefined,
  };
  const control = createControl({
    store: cluster.store,
    raft,
    openTunnel: unused,
    readLogs: noLogs,
    readMetrics: unused,
    latestReports,
    ...(cluster.checkpointSteps && { checkpointSteps: cluster.checkpointSteps }),
    probes: () => probesFor(cluster.store),
  });
  const own: Implementations = {
    Control: { ...control, ...methods },
    VolumeReplication: { Promote: (request) => promoteVolume(cluster.store, request, undefined, latestReports) },
    Operations: operationsService(cluster.store),
    Jobs: jobsService(cluster.store),
    Departures: departuresService(cluster.store),
    ...more,
  };
  const services = credential ? await asHolder(own, cluster.store, credential) : guarded(own, cluster.store);
  const terminal = new Terminal(cluster.leader, services);
  return {
    cluster,
    directory: terminal.directory,
    terminal,
    tsctl: (line, file = {}, signal) => terminal.run(line, { stdin: JSON.stringify(file), ...(signal && { signal }) }),
    answer: (line, stdin) => terminal.run(line, { stdin, interactive: true }),
    stop: () => terminal.close(),
  };
}

/** Runs a command that must succeed. */
export async function runOn(
  cluster: SimulatedCluster,
  line: string,
  file?: object,
  more?: Implementations,
): Promise<Outcome> {
  const cli = await attachCli(cluster, more);
  const outcome = await cli.tsctl(line, file);
  await cli.stop();
  assert.equal(outcome.code, 0, `${line}: ${outcome.err}`);
  return outcome;
}

/** The first command in the message that begins with these words. */
export function suggestion(message: string, start: string): string {
  return new RegExp(`\`tsctl (${start}.*?)\``).exec(message)?.[1] ?? assert.fail(`no "${start}" in: ${message}`);
}
