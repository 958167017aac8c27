/**
 * A local path in the form that Compose files and Linux hosts use. Windows accepts that form too, for paths on the drive of the
 * working directory. On other systems the path is unchanged.
 */
export function posixPath(path: string, cwd: string): string {
  const drive = /^[a-z]:/i.exec(cwd)?.[0].toLowerCase();
  if (drive === undefined) return path;
  return (path.toLowerCase().startsWith(drive) ? path.slice(drive.length) : path).replaceAll('\\', '/');
}
