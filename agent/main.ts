import { readFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createLog, systemClock, version } from '../proto/base/index.ts';
import { setProcessName } from '../proto/base/process-name.ts';
import { withSharedTicks } from '../proto/base/shared-ticks.ts';
import { openAgent } from './agent.ts';
import { cleanUp } from './clean-up.ts';
import { loadConfig, type AgentConfig } from './config.ts';
import { openEngineApi, type TlsIdentity } from './engine-api/index.ts';
import { taskSocketRoutes } from './engine-api/task-socket/routes.ts';
import { deferExitSignals } from './exit-signals.ts';
import { withGnuCoreutils } from './gnu-coreutils.ts';
import { requestHandOver, serveHandOver } from './hand-over-socket.ts';
import { describeHost } from './host-description.ts';
import { lockCodeInMemory, returnFreeMemory, useBackgroundCgroup } from './host/index.ts';
import { limitHeapGrowth } from './image/index.ts';
import { announceReadiness } from './readiness.ts';
import { clusterRoutes } from './routes/index.ts';
import { scheduleSnapshots } from './scheduled-snapshots.ts';
import { stopContainers } from './shutdown.ts';
import { repairSocketMounts, socketPaths } from './socket-mounts.ts';
import { waitForStateDisks, watchStateDisks } from './state-disks.ts';
import { claimStateDirectory } from './state-format.ts';
import { isUnitStopping } from './systemd-job.ts';

/** `tsagent [--config FILE]`: runs this host's containers. SIGTERM ends the agent, not the containers. */

/**
 * How often the agent returns free memory to the kernel. malloc keeps a lot after pulls, builds and garbage collection, and trimming takes
 * a millisecond.
 */
const returnMemoryPeriodMs = 60_000;
/** How long a request to stop waits for the agent's start to finish. */
const startWaitMs = 10_000;
const heapGrowthPercent = 50;

setProcessName('tsagent');

const usage = 'usage: tsagent [--config FILE] [--hand-over] [--stop-containers] [--clean-up] [--version] [--help]';
const flags = {
  config: { type: 'string', default: '/etc/tallship/agent.yaml' },
  version: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
  'hand-over': { type: 'boolean' },
  'stop-containers': { type: 'boolean' },
  'clean-up': { type: 'boolean' },
} as const;

function parseFlags(): ReturnType<typeof parseArgs<{ options: typeof flags }>> {
  try {
    return parseArgs({ options: flags });
  } catch (error) {
    console.error(`tsagent: ${error instanceof Error ? error.message : String(error)}\n${usage}`);
    return process.exit(1);
  }
}

const { values } = parseFlags();
if (values.help === true) {
  console.log(usage);
  process.exit(0);
}
if (values.version === true) {
  console.log(`tsagent ${version}`);
  process.exit(0);
}

const config = loadConfig(values.config);
const log = createLog({ component: 'agent', level: config.logLevel });
const clock = withSharedTicks(systemClock);
const isStopping = values['stop-containers'] === true || values['clean-up'] === true;

function fail(error: unknown): never {
  log.fatal({ err: error }, 'tsagent is exiting; containers keep running');
  process.exit(1);
}

process.on('uncaughtException', fail);
const reportReady = announceReadiness(process.env, clock, log);

if (values['hand-over'] === true) {
  await requestHandOver(config).catch(fail);
  process.exit(0);
}

process.env['PATH'] &&= withGnuCoreutils(process.env['PATH'], join(config.runDirectory, 'coreutils'));

if (!isStopping) await waitForStateDisks(config, clock, log, reportReady).catch(fail);
const format = await claimStateDirectory(config.stateDirectory).catch(fail);

if (isStopping) {
  await stopContainers(config, clock, log).catch(fail);
  if (values['clean-up'] === true) await cleanUp(config, clock, log).catch(fail);
  process.exit(0);
}

function readIdentity({ caFile, certificateFile, keyFile }: NonNullable<AgentConfig['tls']>): TlsIdentity {
  const read = (path: string): string => readFileSync(path, 'utf8');
  return { ca: read(caFile), cert: read(certificateFile), key: read(keyFile) };
}

// Set the proxy variables before the first outgoing request. Child processes inherit them.
for (const [name, value] of Object.entries(config.proxies)) {
  process.env[`${name.toUpperCase()}_PROXY`] = value;
  // Set the lower-case variable too. Git reads `http_proxy` only in lower case, and prefers lower case for the other variables.
  process.env[`${name}_proxy`] = value;
}
const onExitSignal = deferExitSignals(clock, startWaitMs);
useBackgroundCgroup('tallship-background');
lockCodeInMemory();
const { agent: socketPath, tasks: taskSocketPath } = socketPaths(config);
const checkStateDisks = watchStateDisks(config.stateDirectory, clock, fail);
const agent = await openAgent(config, socketPath, { format, clock, log }).catch(fail);
checkStateDisks();
const cluster = { member: () => agent.membership.member, managerSocket: agent.membership.managerSocket, clock };
const api = await openEngineApi({
  ...agent,
  networks: agent.network,
  host: await describeHost(config),
  socketPath,
  ...(config.socketGroup === undefined ? {} : { socketGroup: config.socketGroup }),
  hosts: config.hosts,
  ...(config.tls === undefined ? {} : { tls: readIdentity(config.tls) }),
  clusterRoutes: clusterRoutes(agent),
  taskSocket: { path: taskSocketPath, routes: (own) => taskSocketRoutes(cluster, own) },
  log,
}).catch(fail);
await repairSocketMounts(config, agent, log);
await serveHandOver(config, agent, log).catch(fail);
// This waits until the manager listens, unless it is locked or fails to start. The manager needs no quorum for that.
await agent.resume().catch(fail);
scheduleSnapshots(config, agent, log);
log.info({ version, socketPath }, 'tsagent is ready');
reportReady('');
// Write the compile cache now. Node otherwise writes it only on a normal exit, so the start after a power cut would take twice as long.
flushCompileCache();
limitHeapGrowth(heapGrowthPercent);
setInterval(returnFreeMemory, returnMemoryPeriodMs).unref();

onExitSignal(() => {
  const stop = async (): Promise<void> => {
    checkStateDisks();
    await agent.node()?.announceExit({ staysStopped: isUnitStopping, report: (line) => log.info(line) });
    await api.close();
    await agent.stop();
  };
  stop().then(() => process.exit(0), fail);
});
