import { spawnSync } from 'node:child_process';

/** The arguments in which GNU tar differs from bsdtar, the tar of macOS and Windows. */
interface TarDialect {
  readonly create: readonly string[];
  /** Replaces the first component of names and hard link targets, but not of symbolic link targets. */
  readonly rename: (to: string) => string[];
  /** Adds a file from another directory; comes last. */
  readonly add: (directory: string, name: string) => string[];
}

const gnu: TarDialect = {
  create: ['--sparse', '--verbatim-files-from'],
  rename: (to) => ['--transform', `flags=rh;s,^[^/]*,${to.replace(/[\\,&]/g, '\\$&')},`],
  add: (directory, name) => [`--directory=${directory}`, name],
};

const bsd: TarDialect = {
  // Keep macOS's extended attributes and "._" files out of images.
  create: ['--format=gnutar', '--no-xattrs', ...(process.platform === 'darwin' ? ['--no-mac-metadata'] : [])],
  // The delimiter cannot be escaped, so it is a control character.
  rename: (to) => ['-s', ['', '^[^/]*', to.replace(/[\\~]/g, '\\$&'), 'S'].join('\u0001')],
  add: (directory, name) => ['--', '-C', directory, name],
};

export function tarDialect(): TarDialect {
  const { error, stdout } = spawnSync('tar', ['--version'], { encoding: 'utf8' });
  return error === undefined && stdout.startsWith('bsdtar') ? bsd : gnu;
}
