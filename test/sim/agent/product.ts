/** The agent's code, loaded after the simulated machine is in place. Other files of the simulation import only its types. */
import { installMachine } from '../machine/hooks.ts';

installMachine();
export const { WorkerNode } = await import('../../../agent/worker-node.ts');
export const { openVolumeStore } = await import('../../../agent/volume/index.ts');
export const { blankContainer } = await import('../../../agent/runtime/lifecycle/create.ts');
export const { containerCommands, runContainerCommand } =
  await import('../../../agent/engine-api/containers/commands.ts');
