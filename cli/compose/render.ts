import { Document, visit } from 'yaml';
import { childPattern } from './normalize.ts';
import { isRemote, relativePath, resolvePath } from './paths.ts';
import { plainValue } from './scalars.ts';
import { childOf, textOf, type Scalar, type Table, type Tree } from './tree.ts';

/** A merged project as YAML that loads to the same project from its `directory`. Interpolated values get their `$` escaped. */
export function renderProject(file: Table, directory: string, isInterpolated: boolean): string {
  const dataOf = (tree: Tree, pattern: string): unknown => {
    if (tree.kind === 'list') {
      return tree.items.map((item) => dataOf(item, textOf(childOf(item, 'type')) === 'bind' ? 'bind' : pattern));
    }
    if (tree.kind === 'table') {
      return new Map([...tree.entries].map(([key, { value }]) => [key, dataOf(value, childPattern(pattern, key))]));
    }
    // File modes such as 0440 and integers beyond 2^53 only survive as strings.
    if (typeof tree.value === 'number' && /^0\d|\d{16}|e[+-]|^-0$/.test(tree.text)) return tree.text;
    if (typeof tree.value !== 'string') return tree.value;
    const text = rebased(tree, pattern, directory);
    return isInterpolated ? text.split('$').join('$$') : text;
  };
  const document = new Document(dataOf(file, ''), { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === 'string' && needsQuotes(node.value)) node.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ lineWidth: 0 });
}

/** Strings that Docker Compose would read as a number or a timestamp. */
function needsQuotes(text: string): boolean {
  return plainValue(text) !== text || /^\d{4}-\d/.test(text);
}

const pathKeys =
  /^(?:bind\.source|(?:secrets|configs)\.\*\.file|services\.\*\.(?:build\.context|env_file(?:\.path)?|label_file))$/;

/** Makes a path from an included or extended file relative to the project directory. */
function rebased({ text, at: { directory: base } }: Scalar, pattern: string, directory: string): string {
  if (!base || base === directory) return text;
  const rebase = (path: string): string => relativePath(directory, resolvePath(base, path, ''));
  if (pattern === 'services.*.volumes') return text.replace(/^\.[^:]*(?=:)/, rebase);
  return pathKeys.test(pattern) && !/^[/~$]/.test(text) && !isRemote(text) ? rebase(text) : text;
}
