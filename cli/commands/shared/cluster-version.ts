import { versionRefusal } from '../../../proto/gate/feature-gate.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';

export async function clusterVersionOf(context: Context): Promise<number> {
  const [cluster] = await (await context.control()).list('CLUSTER');
  return cluster?.formatVersion ?? 0;
}

/** Refuses a request that sets a field which the cluster's format version lacks. An older manager would ignore the field instead. */
export async function requireSupported(context: Context, typeName: string, request: object): Promise<void> {
  const version = await clusterVersionOf(context);
  if (version >= formatVersion) return;
  const refusal = versionRefusal(typeName, request, version, await (await context.control()).list('NODE'));
  if (refusal !== undefined) throw new AppError('failedPrecondition', refusal);
}
