import type { Context } from '../context.ts';
import { openActions, type RunCommand } from './actions/index.ts';
import { loadAssets } from './assets.ts';
import { serveDashboard, type DashboardServer } from './server.ts';
import { ClusterSource } from './source/cluster-source.ts';

/** Fails if no manager answers. Later interruptions are shown on the page. Without `runCommand`, it is read-only. */
export async function startDashboard(
  context: Context,
  port: number,
  runCommand?: RunCommand,
): Promise<DashboardServer> {
  const source = new ClusterSource(context, await context.control());
  await source.connect();
  const actions = runCommand && (await openActions(context, runCommand));
  return serveDashboard({ port, source, tables: source, actions, assets: await loadAssets() });
}
