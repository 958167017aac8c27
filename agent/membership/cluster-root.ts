import { createReadStream } from 'node:fs';
import type { KeyAndCertificate } from '../../proto/rpc/certificates.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { readSnapshot } from '../../proto/rpc/snapshot.ts';

/** What a cluster is known by: its id, and the root that signs its nodes' certificates. */
export interface ClusterRoot {
  readonly clusterId: string;
  readonly root: KeyAndCertificate;
}

/**
 * The root of the cluster that a snapshot was taken from: its nodes go on trusting it. All of the file is read, so that
 * a damaged one is refused here.
 */
export async function clusterOfSnapshot(file: string): Promise<ClusterRoot> {
  let found: ClusterRoot | undefined;
  try {
    for await (const { objects } of readSnapshot(createReadStream(file))) {
      for (const { cluster } of objects) {
        if (cluster === undefined) continue;
        found = { clusterId: cluster.id, root: { key: cluster.rootKey, certificate: cluster.rootCertificate } };
      }
    }
  } catch (error) {
    if (error instanceof AppError) throw new AppError(error.code, `${file}: ${error.message}`, error);
    throw new AppError('invalid', `cannot read snapshot ${file} on this host`, error);
  }
  if (found !== undefined) return found;
  throw new AppError('invalid', `${file} contains no cluster state; create a snapshot with \`tsctl cluster snapshot\``);
}
