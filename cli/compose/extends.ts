import type { LoadContext } from './context.ts';
import { checkDepth } from './limits.ts';
import { mergeTrees } from './merge.ts';
import {
  childOf,
  FatalProblem,
  isNull,
  mapServices,
  textOf,
  withChild,
  withoutTags,
  type Table,
  type Tree,
} from './tree.ts';

/** Merges each service with the one it extends. `open` loads the file that `extends.file` names, and returns the same tree each time. */
export function applyExtends(document: Table, open: (path: Tree) => Table, context: LoadContext): Table {
  const done = new Map<Tree, Tree>();
  const pending = new Set<Tree>();
  const resolve = (file: Table, name: string, service: Tree): Tree => {
    const entry = service.kind === 'table' ? service.entries.get('extends') : undefined;
    if (service.kind !== 'table' || entry === undefined || entry.value.mergeBy === 'reset') return service;
    const known = done.get(service);
    if (known !== undefined) return known;
    const { at, value } = entry;
    const fail = (message: string): FatalProblem => new FatalProblem(at, `services.${name}.extends: ${message}`);
    if (pending.has(service)) throw fail('circular reference');
    checkDepth(pending.add(service).size, at, 'extends');
    const unknown =
      value.kind === 'table' && [...value.entries.keys()].find((key) => !/^(?:service$|file$|x-)/.test(key));
    if (unknown) throw fail(`unknown key '${unknown}'`);
    const target = textOf(childOf(value, 'service') ?? value);
    if (target === undefined) throw fail("'service' is required");
    const path = childOf(value, 'file');
    const source = path === undefined || isNull(path) ? file : open(path);
    const parent = childOf(childOf(source, 'services'), target);
    if (parent === undefined) throw fail(`no service '${target}' in ${textOf(path) ?? at.file}`);
    const base = resolve(source, target, parent);
    context.budget.copy(at, base);
    const merged = mergeTrees([withoutTags(base)], withChild(service, 'extends', undefined), 'services.*');
    pending.delete(service);
    done.set(service, merged);
    return merged;
  };
  return mapServices(document, (service, name) => resolve(document, name, service));
}
