/** A command in the old version's container, and the command in the new version's that reads its output. */
export interface Transfer {
  readonly dump: string;
  readonly load: string;
}

/** Shell scripts that run in a server's container. `dump` writes every database and user, and `load` reads them into a new server. */
export interface ServerScripts extends Transfer {
  /** Succeeds once the server accepts connections over TCP. An image's entrypoint first runs a server that has only a socket. */
  readonly ready: string;
  /**
   * Prints what the server has and what its users can do, one phrase a line. A tab and a count may follow, such as the number of rows after
   * `database NAME`. The new version must print every phrase of the old one, with no lower count.
   */
  readonly list: string;
  /** Fails unless the new server grants each privilege of the old one. It is for a server that may have too many for the output of `list`. */
  readonly privileges?: Transfer;
  /** Prints the facts that `obstaclesTo` reads, as `KIND NAME`. It reads no table of an application, so it can run on a server in use. */
  readonly survey?: string;
  /** What must happen before and after the load, whether the dump is the built-in one or that of the labels. */
  readonly before?: Transfer;
  readonly after?: Transfer;
}

/** Shell code for the value of an image's variable, which may also be in the file that `NAME_FILE` names. */
export function valueOf(name: string): string {
  return `\${${name}:-$([ -z "$${name}_FILE" ] || cat "$${name}_FILE")}`;
}
