import type { Context } from '../context.ts';
import { loadAssets } from './assets.ts';
import { serveDashboard, type DashboardServer } from './server.ts';
import { ClusterSource } from './source/cluster-source.ts';

/** Fails if no manager answers. Later interruptions are shown on the page. */
export async function startDashboard(context: Context, port: number): Promise<DashboardServer> {
  const source = new ClusterSource(context, await context.control());
  await source.connect();
  return serveDashboard({ port, source, assets: await loadAssets() });
}
