import type { Context } from '../../../context.ts';

/** Below cluster version 3 the managers store no deployments, and the code in this directory takes the steps from the client. */
export async function runsDeployments(context: Context): Promise<boolean> {
  const [cluster] = await (await context.control()).list('CLUSTER');
  return (cluster?.formatVersion ?? 0) >= 3;
}
