import { requireProcess } from '../process.ts';

/** What the agent's statistics use of `node:os`. */

export const availableParallelism = (): number => 4;
export const totalmem = (): number => requireProcess().machine.memory.totalBytes;
export const freemem = (): number => totalmem() - requireProcess().machine.memory.usedBytes;
export const uptime = (): number => requireProcess().machine.world.nowMs / 1000;
