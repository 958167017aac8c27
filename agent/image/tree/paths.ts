import type { ByteString } from '../tar/entry.ts';

/**
 * Normalizes an archive path, which is empty for the root. Throws a plain `Error` whose text continues "the archive …" if it
 * escapes the root.
 */
export function cleanPath(path: ByteString, allowAbsolute: boolean): ByteString {
  if (path.startsWith('/') && !allowAbsolute) {
    throw new Error(
      `has an absolute name "${shown(path)}" (layers.allowAbsoluteNames in agent.yaml accepts it below the root)`,
    );
  }
  if (simple.test(path)) return path;
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '' || part === '.') continue;
    if (part !== '..') parts.push(part);
    else if (parts.pop() === undefined) throw new Error(`has a path that escapes the root: "${shown(path)}"`);
  }
  return parts.join('/');
}

/** Matches the common case of a path that is already normalized. */
const simple = /^(?!\.{1,2}(?:\/|$))[^/\0]+(?:\/(?!\.{1,2}(?:\/|$))[^/\0]+)*$/;

export function parentOf(path: ByteString): ByteString {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}

export function baseName(path: ByteString): ByteString {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function joinPath(directory: ByteString, name: ByteString): ByteString {
  return directory === '' ? name : `${directory}/${name}`;
}

/** A truncated path for error messages. */
export function shown(path: ByteString): string {
  return Buffer.from(path, 'latin1').toString('utf8').slice(0, 200);
}
