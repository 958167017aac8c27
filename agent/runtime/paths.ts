import { join } from 'node:path';

/**
 * The paths of the runtime's files. The directory `root` survives a reboot, and `run` does not. A container's paths are concatenated,
 * because a start needs them dozens of times, and `join` inspects every character.
 */
export class Paths {
  readonly root: string;
  readonly run: string;
  readonly exits: string;
  readonly runtimeState: string;

  constructor(root: string, run: string) {
    this.root = root;
    this.run = run;
    this.exits = join(run, 'exits');
    this.runtimeState = join(run, 'oci');
  }

  /** A container's persistent files. */
  home(id: string): string {
    return `${this.root}/${id}`;
  }

  record(id: string): string {
    return `${this.home(id)}/container.json`;
  }

  state(id: string): string {
    return `${this.home(id)}/state.json`;
  }

  /** The file that lists the anonymous volumes of a container that is still being created. */
  newVolumes(id: string): string {
    return `${this.home(id)}/new-volumes.json`;
  }

  /** The OCI bundle of the current run, with conmon's sockets and PID files. */
  bundle(id: string): string {
    return `${this.run}/bundles/${id}`;
  }
}
