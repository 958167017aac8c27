/** A file pattern of COPY and ADD (Go's `filepath.Match`, and `**` for any number of directories) as a regular expression. */
export function globToPattern(glob: string): RegExp {
  const body = glob.replace(
    /\*\*\/?|\*|\?|\[(\^?)([^\]]+)\]|\\(.)|[.+^${}()|\\]/g,
    (match, not: string | undefined, set: string | undefined, escaped: string | undefined) => {
      if (match.startsWith('**')) return match.endsWith('/') ? '(?:.*/)?' : '.*';
      if (match === '*') return '[^/]*';
      if (match === '?') return '[^/]';
      if (set !== undefined) return `[${not ?? ''}${set.replace(/[\\[]/g, '\\$&')}]`;
      return (escaped ?? match).replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&');
    },
  );
  return new RegExp(`^${body}$`, 's');
}

export function isGlob(path: string): boolean {
  return /[*?[]/.test(path);
}
