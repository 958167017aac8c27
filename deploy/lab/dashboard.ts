import { existsSync } from 'node:fs';
import { initOf } from './init.ts';
import { programDirectories, type Lab } from './lab-state.ts';
import { runAttached } from './run.ts';

/** Runs `tsctl dashboard` outside the lab, because a browser cannot reach a lab host's loopback interface. */
export async function runDashboard(lab: Lab, host: string, flags: readonly string[]): Promise<number> {
  const socket = `/proc/${await initOf(lab, host)}/root/run/tallship/manager.sock`;
  if (!existsSync(socket)) throw new Error(`no manager is running on ${host}; name a host that runs one`);
  const path = `PATH=${programDirectories(lab)}:${process.env['PATH']}`;
  const variables = ['TALLSHIP_MANAGER=', `TALLSHIP_MANAGER_SOCKET=${socket}`];
  return runAttached('env', [...variables, path, 'tsctl', '--context', 'default', 'dashboard', ...flags]);
}
