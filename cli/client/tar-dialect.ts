import { spawnSync } from 'node:child_process';

/** The ways in which GNU tar differs from bsdtar, the tar of macOS and Windows. */
interface TarDialect {
  readonly create: readonly string[];
  /** The exit code with which tar creates an archive although a file, such as a log, changes while it is read. `create` turns that warning off. */
  readonly changedCode: number;
  /** Returns the tar arguments that replace the first component of names and hard link targets, but not of symbolic link targets. */
  readonly rename: (to: string) => string[];
  /** The arguments that add a file from another directory. They must come last on the command line. */
  readonly add: (directory: string, name: string) => string[];
}

const gnu: TarDialect = {
  create: ['--sparse', '--verbatim-files-from', '--warning=no-file-changed', '--warning=no-file-ignored'],
  // tar exits with the same code if a file has shrunk or was removed, but names that file.
  changedCode: 1,
  rename: (to) => ['--transform', `flags=rh;s,^[^/]*,${to.replace(/[\\,&]/g, '\\$&')},`],
  add: (directory, name) => [`--directory=${directory}`, name],
};

const bsd: TarDialect = {
  // Keep macOS's extended attributes and "._" files out of images.
  create: ['--format=gnutar', '--no-xattrs', ...(process.platform === 'darwin' ? ['--no-mac-metadata'] : [])],
  changedCode: 0,
  // Use a control character as the delimiter of the substitution, because bsdtar cannot escape the delimiter.
  rename: (to) => ['-s', ['', '^[^/]*', to.replace(/[\\~]/g, '\\$&'), 'S'].join('\u0001')],
  add: (directory, name) => ['--', '-C', directory, name],
};

export function tarDialect(): TarDialect {
  const { error, stdout } = spawnSync('tar', ['--version'], { encoding: 'utf8' });
  return error === undefined && stdout.startsWith('bsdtar') ? bsd : gnu;
}
