import { checkSchema } from './check-schema.ts';
import type { LoadContext } from './context.ts';
import { readEnvFiles } from './dotenv.ts';
import { inheritVariables } from './environment.ts';
import { applyExtends } from './extends.ts';
import { interpolate, type Lookup } from './interpolate.ts';
import { checkDepth } from './limits.ts';
import { mergeTables } from './merge.ts';
import { normalizeFile, sections } from './normalize.ts';
import { parseFile } from './parse.ts';
import { directoryOfPath, localPath } from './paths.ts';
import {
  childOf,
  entriesOf,
  FatalProblem,
  isNull,
  itemsOf,
  mapEntries,
  mapScalars,
  mapServices,
  tableOf,
  textOf,
  withChild,
  withoutTags,
  type SourcePosition,
  type Table,
  type Tree,
} from './tree.ts';

interface LoaderOptions {
  readonly context: LoadContext;
  readonly home: string;
  readonly interpolates: boolean;
  /** Collects the variables from which the secrets and configs of included projects take their content. */
  readonly includedVariables: Map<string, string>;
}

/** Merges the documents of one project with everything they include and extend. Each included project gets its own loader. */
export class FileLoader {
  readonly #options: LoaderOptions;
  readonly #lookup: Lookup;
  /** The chain of included files that led to this project. */
  readonly #chain: readonly string[];
  readonly #extended = new Map<string, Table>();

  constructor(options: LoaderOptions, lookup: Lookup, chain: readonly string[] = []) {
    this.#options = options;
    this.#lookup = lookup;
    this.#chain = chain;
  }

  load(documents: readonly Table[], at: SourcePosition): Table {
    const layers = documents.map((document) =>
      applyExtends(this.#withIncludes(this.#prepare(document)), (path) => this.#open(path), this.#options.context),
    );
    return withoutTags(mergeTables(layers, at));
  }

  #prepare(document: Table): Table {
    const { context, interpolates } = this.#options;
    const expand = (_key: string, value: Tree): Tree =>
      mapScalars(value, (scalar) => interpolate(scalar, this.#lookup, context));
    return normalizeFile(interpolates ? mapEntries(document, expand) : document, context.warning);
  }

  #open(reference: Tree): Table {
    const path = localPath(reference, this.#options.home);
    const known = this.#extended.get(path);
    if (known !== undefined) return known;
    const documents = parseFile(path, directoryOfPath(path), this.#options.context, reference.at);
    const file = mergeTables(
      documents.map((document) => this.#prepare(document)),
      reference.at,
    );
    this.#extended.set(path, file);
    return file;
  }

  /**
   * Merges the projects under `include` into the document. The including file wins over what it includes, and an earlier include over a
   * later one.
   */
  #withIncludes(document: Table): Table {
    const include = document.entries.get('include');
    const own = withChild(document, 'include', undefined);
    if (include === undefined || isNull(include.value)) return own;
    if (!checkSchema(tableOf([['include', include]], include.at), this.#options.context.problem)) return own;
    const projects = itemsOf(include.value).map((item) => this.#include(item));
    return mergeTables([...projects.toReversed(), own], document.at);
  }

  #include(item: Tree): Table {
    const { context, home, interpolates } = this.#options;
    const { at } = item;
    const pathsOf = (tree: Tree | undefined): string[] => itemsOf(tree).map((path) => localPath(path, home));
    const paths = pathsOf(item.kind === 'scalar' ? item : childOf(item, 'path'));
    const [first] = paths;
    if (first === undefined) throw new FatalProblem(at, "include: 'path' is required");
    const chain = [...this.#chain, first];
    if (this.#chain.includes(first)) throw new FatalProblem(at, `include: circular reference: ${chain.join(' -> ')}`);
    checkDepth(chain.length, at, 'include');
    const [directory = directoryOfPath(first)] = pathsOf(childOf(item, 'project_directory'));
    const named = pathsOf(childOf(item, 'env_file')).map((path) => ({ path, from: at }));
    const envFiles = named.length > 0 ? named : [{ path: `${directory}/.env`, required: false }];
    const defaults = readEnvFiles(envFiles, this.#lookup, context);
    context.variables.assignments.push(...defaults);
    const lookup: Lookup = (name) => this.#lookup(name) ?? defaults.get(name)?.text;
    const documents = paths.flatMap((path) => parseFile(path, directory, context, at));
    const project = new FileLoader(this.#options, lookup, chain).load(documents, at);
    context.budget.copy(at, project);
    const { definitions = [], rest = [] } = Object.groupBy(project.entries, ([key]) =>
      sections.includes(key) ? 'definitions' : 'rest',
    );
    checkSchema(tableOf(rest, at), context.problem);
    this.#exportVariables(project, lookup);
    return mapServices(tableOf(definitions, at), (service) =>
      interpolates ? inheritVariables(service, lookup, context) : service,
    );
  }

  #exportVariables(project: Table, lookup: Lookup): void {
    const { includedVariables, context } = this.#options;
    for (const [, { at, value }] of ['secrets', 'configs'].flatMap((key) => [...entriesOf(childOf(project, key))])) {
      const name = textOf(childOf(value, 'environment')) ?? '';
      const content = lookup(name);
      if (content === undefined) continue;
      if ((includedVariables.get(name) ?? content) !== content) {
        context.problem(
          at,
          `another included project reads a secret or config from a different ${name}; rename one variable`,
        );
      }
      includedVariables.set(name, content);
    }
  }
}
