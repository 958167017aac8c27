import { registryOf } from '../../../proto/model/registry.ts';

export { registryOf };

/**
 * Docker's clients expand short names to `docker.io/library/…`. This restores the short name, which belongs to the agent's default
 * registry.
 */
export function familiarName(name: string): string {
  const path = name.replace(/^(?:index\.)?docker\.io\//, '');
  // Without its prefix, `docker.io/a.b/c` would name the registry a.b.
  return registryOf(path) === '' ? path.replace(/^library\/(?=[^/]+$)/, '') : name;
}
