/** Decides where the copy of a stack keeps its version of each directory that the original writes to. */
import { isWithin, managedPathOf } from '../images/content.ts';

export interface DirectoryOptions {
  readonly stack: string;
  /** The stack name of the copy. */
  readonly name: string;
  /** The directories in which the nodes keep the data of projects. */
  readonly projectsDirectories?: readonly string[];
}

/** The project key under which a stack keeps its own version of a host path. */
export function hostKeyOf(stack: string, path: string): string {
  return `${stack}/../_host${path}`;
}

/** The path of a project key on the nodes. `original` is the path that it is a copy of. */
export function ownPathOf(key: string, original: string, { projectsDirectories = [] }: DirectoryOptions): string {
  const directory = projectsDirectories.find((one) => isWithin(original, one)) ?? projectsDirectories[0];
  if (directory === undefined) throw new Error(`no node has a projects directory for the copy of ${original}`);
  return managedPathOf(directory, key);
}

/**
 * Maps each of the `roots`, none of which contains another, to its path in the copy. The data of a project goes into the copy's own project
 * directory, because whoever may deploy a stack can mount all that is in that stack's. Any other host directory gets a sibling. `keys` has
 * the copy's project keys by the original's paths.
 */
export function placeRoots(
  roots: readonly string[],
  keys: ReadonlyMap<string, string>,
  options: DirectoryOptions,
): Map<string, string> {
  const { stack, name, projectsDirectories = [] } = options;
  const keyOf = (root: string): string | undefined => {
    const own = projectsDirectories.map((one) => managedPathOf(one, stack)).find((one) => isWithin(root, one));
    if (own !== undefined) return name + root.slice(own.length);
    const key = keys.get(root);
    // A key with a template stands for several paths, so it cannot name the copy of one of them.
    if (key && !key.includes('{{')) return key;
    return projectsDirectories.some((one) => root.startsWith(`${one}/`)) ? hostKeyOf(name, root) : undefined;
  };
  const places = new Map(roots.map((root) => [root, `${root}-${name}`]));
  const managed = roots.flatMap((root) => {
    const key = keyOf(root);
    return key === undefined ? [] : { root, path: ownPathOf(key, root, options) };
  });
  // The keys of separate directories can overlap, as those of `.` and `../shared` do. Their host paths then keep the copies apart.
  const overlaps = managed.some((one) => managed.some((other) => other !== one && isWithin(one.path, other.path)));
  for (const { root, path } of managed)
    places.set(root, overlaps ? ownPathOf(hostKeyOf(name, root), root, options) : path);
  return places;
}
