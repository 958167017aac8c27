/** Finds out whether a directory target is shared by all nodes, or on one of them. */
import { newId } from '../../proto/base/index.ts';
import { mapLimited } from '../../proto/base/map-limited.ts';
import type { DirectoryTarget } from '../../proto/gen/tallship/v1/DirectoryTarget.ts';
import type { BackupReply, ProbeMode } from '../../proto/model/backup-steps.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { stepDeadline, withDeadline } from '../store/jobs.ts';
import { nodesAtOnce, readyNodes, type BackupPorts } from './repository.ts';

/** A network file system whose server is gone blocks for ever. */
const probeMsMax = 5 * 60_000;

/** Equal paths prove nothing, so one node leaves a file that the others must see. */
export async function locateDirectory(
  { store, clock, steps }: BackupPorts,
  { path, nodeId }: DirectoryTarget,
  signal: AbortSignal,
): Promise<{ directory: DirectoryTarget; warnings: string[] }> {
  const token = newId();
  const probe = ({ id }: Node, mode: ProbeMode): Promise<BackupReply> =>
    withDeadline({ clock, signal }, stepDeadline(store.view(), id, 'probe', probeMsMax), (limited) =>
      steps.run({ nodeId: id, step: { action: 'probe', path, token, mode } }, limited),
    );
  const having = async (nodes: readonly Node[], wanted: BackupReply['directory']): Promise<Node[]> => {
    const replies = await mapLimited(nodes, nodesAtOnce, (node) => probe(node, 'read'));
    return nodes.filter((_, at) => replies[at]?.directory === wanted);
  };
  const ready = readyNodes(store.view());
  const candidates = nodeId === '' ? ready : [findNode(ready, nodeId)];
  const holders = await having(candidates, 'separate');
  const [first] = holders;
  if (first === undefined)
    throw new AppError(
      'failedPrecondition',
      `there is no directory ${path} on ${namesOf(candidates)}; create it first`,
    );
  const { isOnStateDisk } = await probe(first, 'write');
  let sharing: Node[];
  try {
    sharing = await having(holders, 'marked');
  } finally {
    await probe(first, 'remove');
  }
  if (sharing.length < holders.length) {
    const advice = 'mount one file system there, or choose the node that has the backups with --on';
    throw new AppError('failedPrecondition', `${path} is not the same directory on ${namesOf(holders)}; ${advice}`);
  }
  const isShared = holders.length > 1 && holders.length === ready.length;
  const warning = `${path} is on the disk that holds the data of ${namesOf([first])}; the backups would be lost with it`;
  return { directory: { path, nodeId: isShared ? '' : first.id }, warnings: isOnStateDisk ? [warning] : [] };
}

function findNode(nodes: readonly Node[], reference: string): Node {
  const [node, other] = nodes.filter(({ id, description }) => id === reference || description.hostname === reference);
  if (other !== undefined) throw new AppError('invalid', `several nodes are named ${reference}; give its ID`);
  if (node === undefined) throw new AppError('notFound', `no ready node is named ${reference}`);
  return node;
}

function namesOf(nodes: readonly Node[]): string {
  return nodes.map(({ description }) => description.hostname).join(', ');
}
