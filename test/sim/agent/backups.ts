import type { BackupParts } from '../../../agent/backup/steps.ts';
import type { Content } from '../../../agent/content/index.ts';
import { backupProtocol } from '../../../proto/model/backups/backup-steps.ts';
import { restoreProtocol } from '../../../proto/model/backups/restore.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { runDirectory, type RunningAgent } from './host.ts';
import { processClock } from '../machine/clock.ts';

// Not in `product.ts`, which every test of the control plane loads.
const { runBackupStep } = await import('../../../agent/backup/steps.ts');
const { RestoreSteps } = await import('../../../agent/backup/restore/steps.ts');

function unexpected(): never {
  throw new Error('a simulated agent backs up and restores only files');
}

/** Adds the steps of backups and restores, as `agent/cluster-node.ts` does. */
export function serveBackups(
  agent: RunningAgent,
  node: BackupParts['node'],
  state: BackupParts['state'] = unexpected,
): void {
  const { volumes, runtime: fake } = agent;
  const { steps, storage } = agent.node;
  const runtime = Object.assign(fake, {
    createExec: unexpected,
    getExec: unexpected,
    killExec: unexpected,
    startExec: unexpected,
    waitExec: unexpected,
  });
  const content = {
    files: { exportRecords: unexpected, importRecords: async () => undefined },
    get store(): Content['store'] {
      return unexpected();
    },
  };
  const parts = { stateDirectory, runDirectory, clock: processClock, volumes, runtime, content };
  const restores = new RestoreSteps({ ...parts, storage });
  steps.handle(backupProtocol, (step, streams) => {
    // The simulated repository has no bucket, and its test would send real requests.
    const simulated = step.action === 'init' ? { ...step, checksProtection: false } : step;
    return runBackupStep({ ...parts, node, state }, simulated, streams);
  });
  steps.handle(restoreProtocol, (step, streams) => restores.run(step, streams));
}
