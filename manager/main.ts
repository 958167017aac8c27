import { flushCompileCache } from 'node:module';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { createLog } from '../proto/base/index.ts';
import { setProcessName } from '../proto/base/process-name.ts';
import { fatalPrefix, heartbeat, logLostExitCode, managerPrefix } from '../proto/model/cluster/manager-exit.ts';
import { readConfig } from './config.ts';
import { startManager } from './manager.ts';
import { dropPrivileges, withRealPaths } from './privileges.ts';
import { LogLostError } from './state.ts';

/** `tsmanager --config FILE`: started by the agent of a manager node. Prints `ready` once the API answers. */

setProcessName('tsmanager');
const log = createLog({ component: 'manager' });

function fail(error: unknown): never {
  if (error instanceof Error) Reflect.set(error, 'message', withRealPaths(error.message));
  log.fatal({ err: error }, 'tsmanager is exiting after a fatal error');
  if (error instanceof LogLostError) for (const address of error.managers) console.log(managerPrefix + address);
  console.log(fatalPrefix + (error instanceof Error ? error.message : String(error)));
  process.exit(error instanceof LogLostError ? logLostExitCode : 1);
}

process.on('uncaughtException', fail);

const { values } = parseArgs({ options: { config: { type: 'string' } } });
if (values.config === undefined) {
  console.error('usage: tsmanager --config FILE');
  process.exit(2);
}

const configured = await readConfig(values.config).catch((error: unknown) => {
  const reason = error instanceof Error ? error.message : String(error);
  for (const line of reason.split('\n')) console.error(`tsmanager: ${values.config}: ${line}`);
  return process.exit(1);
});
const { config, boundPort } = await dropPrivileges(configured).catch(fail);
// Write the compile cache now, because Node.js would otherwise write it only when the process exits normally.
flushCompileCache();
// V8 would let the heap grow to four times its live size between collections. Set the limit only now that the code is loaded, because with
// this flag V8 rejects the compiled code that Node ships for its own modules.
setFlagsFromString('--heap-growing-percent=50');
const manager = await startManager({ config, boundPort, log, onFailure: fail }).catch(fail);

process.on('SIGHUP', () => {
  manager.reload().catch((error: unknown) => log.error({ err: error }, 'failed to load the renewed certificates'));
});
for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  process.once(signal, () => {
    manager.stop().then(() => process.exit(0), fail);
  });
}
console.log('ready');
// The manager outlives an agent that was killed, and nothing reads its output then.
process.stdout.on('error', () => undefined);
console.log(heartbeat.line);
setInterval(() => console.log(heartbeat.line), heartbeat.periodMs).unref();
