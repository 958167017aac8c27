/** A static import of a shared chunk, as esbuild prints it. The first group is set if it binds no name. */
const chunkImport = /(?:(import)|from)\s*"\.\/(chunk-\w+\.js)";/g;

/**
 * esbuild makes each file import every chunk that it needs even indirectly, and Node resolves each of these thousands of imports by
 * itself. This drops those that an earlier import of the same file has already loaded, so the order of evaluation stays the same.
 * Takes and returns the text of each file by its name.
 */
export function dropRepeatedImports(files: ReadonlyMap<string, string>): Map<string, string> {
  const direct = new Map(
    [...files].map(([name, text]) => [name, [...text.matchAll(chunkImport)].map((match) => match[2] ?? '')]),
  );
  const load = (name: string, loaded: Set<string>): void => {
    if (loaded.has(name)) return;
    loaded.add(name);
    for (const next of direct.get(name) ?? []) load(next, loaded);
  };
  const shorten = (text: string): string => {
    const loaded = new Set<string>();
    return text.replaceAll(chunkImport, (statement, bare: string | undefined, name: string) => {
      if (bare !== undefined && loaded.has(name)) return '';
      load(name, loaded);
      return statement;
    });
  };
  return new Map([...files].map(([name, text]) => [name, shorten(text)]));
}
