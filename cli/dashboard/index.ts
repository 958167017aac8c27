import type { Context } from '../context.ts';
import { loadAssets } from './assets.ts';
import type { Actions } from './routes.ts';
import { serveDashboard, type DashboardServer } from './server.ts';
import { ClusterSource } from './source/cluster-source.ts';

/** Fails if no manager answers. Later interruptions are shown on the page. Without `actions`, it is read-only. */
export async function startDashboard(context: Context, port: number, actions?: Actions): Promise<DashboardServer> {
  const source = new ClusterSource(context, await context.control());
  await source.connect();
  return serveDashboard({ port, source, tables: source, actions, assets: await loadAssets() });
}
