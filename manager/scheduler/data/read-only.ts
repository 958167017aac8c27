import { ancestorsOf, readOnlyPathsOf, type Node, type Task } from '../../../proto/model/index.ts';
import { localSource, stateOn } from './inventory.ts';
import type { Locations } from './locations.ts';

/** For each read-only bind, the nodes where another service writes the directory, then those that have content there. */
export function readOnlyPreferences(task: Task, nodes: readonly Node[], locations: Locations): string[][] {
  return readOnlyPathsOf(task).flatMap((path) => {
    const claims = [path, ...ancestorsOf(path)].flatMap((source) => locations.get(source).claims);
    const filled = nodes.filter((node) => !isAbsent(node, path) && stateOn(node, path) !== 'STORAGE_EMPTY');
    return [
      claims.flatMap(({ nodeId }) => nodeId || []),
      filled.length < nodes.length ? filled.map(({ id }) => id) : [],
    ];
  });
}

export function readOnlyWarnings(task: Task, node: Node): string[] {
  return readOnlyPathsOf(task)
    .filter((path) => isAbsent(node, path))
    .map((path) => `bind source ${localSource(node, path)} did not exist on ${node.description.hostname}`);
}

function isAbsent(node: Node, path: string): boolean {
  const state = stateOn(node, path);
  return state === 'STORAGE_ABSENT' || state === 'STORAGE_REMOVED';
}
