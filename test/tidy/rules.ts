import { codeOf } from './sources.ts';
import type { Import, SourceFile } from './sources.ts';

/** What each top directory may import, beside itself. */
const programs: Readonly<Record<string, readonly string[]>> = {
  proto: [],
  manager: ['proto'],
  agent: ['proto'],
  cli: ['proto'],
  deploy: ['proto'],
  test: ['proto', 'manager', 'agent', 'cli', 'deploy'],
};

/**
 * Components of a program from the lowest layer up. A component imports only lower layers; those of one layer are siblings
 * and never import each other. A component is a directory or a file. Unnamed files (`main.ts` and its helpers) are on top.
 */
const layers: Readonly<Record<string, readonly (readonly string[])[]>> = {
  manager: [
    ['raft/core', 'legacy'],
    ['raft', 'store'],
    ['routes'],
    ['orchestrator', 'allocator', 'scheduler', 'volumes', 'dispatcher', 'ca', 'bus'],
    ['deployments', 'autoscaler', 'certificates', 'floating', 'shutdowns', 'rebalancer'],
    ['previews'],
    ['backups'],
    ['protection'],
    ['health'],
    ['notifications', 'quorum'],
    ['api'],
  ],
  agent: [
    ['host'],
    ['runtime', 'image', 'build', 'network', 'dns', 'volume', 'logs', 'content', 'legacy'],
    ['worker', 'engine-api', 'session', 'telemetry', 'metrics', 'membership', 'encryption'],
    ['backup', 'ingress', 'floating'],
    ['routes'],
  ],
  cli: [
    ['values', 'schema', 'distribution'],
    ['base', 'compose'],
    ['output', 'legacy'],
    ['client'],
    ['machine', 'converge'],
    ['context.ts'],
    ['content', 'topology'],
    ['dashboard'],
    ['commands/shared'],
    ['commands/cluster', 'commands/image', 'commands/ingress', 'commands/network', 'commands/volume'],
    ['commands/stats'],
    ['commands/backup', 'commands/container', 'commands/machine', 'commands/service'],
    ['commands/data', 'commands/stack'],
    ['commands/compose', 'commands/dashboard-actions'],
    ['commands'],
    ['reference'],
  ],
};

/** Directories whose subdirectories are components, each with a layer of its own. */
const groups = ['cli/commands', ...Object.keys(layers)];

/** Programs whose siblings may import each other's types, because they receive each other as injected dependencies. */
const typesOfSiblingsAllowed: readonly string[] = ['agent'];

export const linesMax = 600;

/** Each breach of the design's dependency rules, as `file: what is wrong`. */
export function checkImports(file: SourceFile): string[] {
  return file.imports.filter((one) => one.isLocal).flatMap((one) => checkImport(file.path, one));
}

/** Backups create and remove stacks through these entry points. For the rest, they meet deployments in `manager/volumes`. */
const deploymentsForBackups: readonly string[] = ['planRemoval', 'updateStack'];

export function checkBackupImports({ path, text }: SourceFile): string[] {
  if (!path.startsWith('manager/backups/') || isTest(path)) return [];
  return [...text.matchAll(/^(?:import|export) ([^;]*?) from '[./]*\/deployments\/[^']*'/gm)]
    .flatMap(([, names = '']) => names.match(/\w+/g) ?? [])
    .filter((name) => name !== 'type' && !deploymentsForBackups.includes(name))
    .map((name) => `${path}: backups must not import ${name} from deployments`);
}

/** The rules for a stack's data stand below the engine that uses them, so they import no other part of it than the stored records. */
export function checkDeploymentDataImports({ path, imports }: SourceFile): string[] {
  if (!/^manager\/deployments\/(data|stored)\//.test(path) || isTest(path)) return [];
  return imports
    .filter(({ target }) => /^manager\/deployments\/(?!data\/|stored\/)/.test(target))
    .map(({ target }) => `${path}: must not import the engine (${target})`);
}

function checkImport(path: string, one: Import): string[] {
  const from = topDirectory(path);
  const to = topDirectory(one.target);
  if (from !== to) {
    const allowed = programs[from] ?? [];
    return allowed.includes(to) ? [] : [`${path}: ${from} must not import ${to} (${one.target})`];
  }
  // A test beside the code may bring real neighbours together.
  if (isTest(path)) return [];
  return checkLayer(path, one);
}

function checkLayer(path: string, one: Import): string[] {
  const program = topDirectory(path);
  const own = placeOf(path);
  const other = placeOf(one.target);
  if (own === undefined || other === undefined || own.component === other.component) return [];
  if (other.layer < own.layer) return [];
  if (other.layer > own.layer) return [`${path}: ${own.component} is below ${other.component} (${one.target})`];
  if (one.typeOnly && typesOfSiblingsAllowed.includes(program)) return [];
  // Each component calls the code that upgrades its own old data.
  if (other.component === 'agent/legacy') return [];
  return [`${path}: ${own.component} and ${other.component} are siblings (${one.target})`];
}

/** Component and layer of a file; undefined outside of the programs that have layers. */
function placeOf(path: string): { readonly component: string; readonly layer: number } | undefined {
  const program = topDirectory(path);
  const known = layers[program];
  if (known === undefined) return undefined;
  const inner = path.slice(program.length + 1);
  for (const [layer, components] of known.entries()) {
    const component = components.find((name) => inner === name || inner.startsWith(`${name}/`));
    if (component !== undefined) return { component: `${program}/${component}`, layer };
  }
  return { component: `${program} itself`, layer: known.length };
}

/** Directories that no layer names: a new component needs a place in the design first. */
export function unknownComponents(paths: readonly string[]): string[] {
  const found = new Set<string>();
  for (const path of paths) {
    const group = groups.find((name) => path.startsWith(`${name}/`));
    if (group === undefined) continue;
    const [directory, ...rest] = path.slice(group.length + 1).split('/');
    const component = `${group}/${directory}`;
    if (rest.length > 0 && placeOf(path)?.component.concat('/').startsWith(`${component}/`) !== true)
      found.add(component);
  }
  return [...found];
}

export function isPure(path: string): boolean {
  if (isTest(path)) return false;
  return /^(proto\/model|manager\/raft\/core|cli\/compose|cli\/values)\//.test(path) || /(^|\/)plan\.ts$/.test(path);
}

const impureWords =
  /\b(Date|setTimeout|setInterval|setImmediate|queueMicrotask|process|Math\.random|async|performance)\b/;

/** What a pure file names though it may not: the same input must give the same result, at any time and on any machine. */
export function checkPurity(file: SourceFile): string[] {
  const modules = file.imports.filter((one) => one.target.startsWith('node:')).map((one) => one.target);
  const code = codeOf(file.text).replace(
    /\.\s*(process|async|Date|performance)\b|\b(process|async|Date|performance)\s*\??:/g,
    ' ',
  );
  const word = impureWords.exec(code)?.[0];
  return [...modules, ...(word === undefined ? [] : [word])].map(
    (name) => `${file.path}: a pure file must not use ${name}`,
  );
}

/** Components that reach each other in a circle at run time; types alone do not count. */
export function findCycles(files: readonly SourceFile[]): string[] {
  const edges = new Map<string, Set<string>>();
  for (const file of files.filter((one) => !isTest(one.path))) {
    const from = componentOf(file.path);
    const targets = file.imports.filter((one) => one.isLocal && !one.typeOnly).map((one) => componentOf(one.target));
    const known = edges.get(from) ?? new Set<string>();
    for (const target of targets) if (target !== from) known.add(target);
    edges.set(from, known);
  }
  const done = new Set<string>();
  return [...edges.keys()].flatMap((start) => walk(start, [], edges, done));
}

/** Import cycles between production files. Type-only imports count: they tie files together for the reader too. */
export function findFileCycles(files: readonly SourceFile[]): string[] {
  const edges = new Map(
    files
      .filter((file) => !isTest(file.path))
      .map((file) => [file.path, new Set(file.imports.filter((one) => one.isLocal).map((one) => one.target))]),
  );
  const done = new Set<string>();
  return [...edges.keys()].flatMap((start) => walk(start, [], edges, done));
}

function walk(
  at: string,
  path: readonly string[],
  edges: ReadonlyMap<string, ReadonlySet<string>>,
  done: Set<string>,
): string[] {
  if (path.includes(at)) return [[...path.slice(path.indexOf(at)), at].join(' -> ')];
  if (done.has(at)) return [];
  const found = [...(edges.get(at) ?? [])].flatMap((next) => walk(next, [...path, at], edges, done));
  done.add(at);
  return found;
}

/** `agent/network/kernel/x.ts` belongs to `agent/network`; a file beside the components (`agent/main.ts`) stands for itself. */
function componentOf(path: string): string {
  if (path.startsWith('manager/raft/core/')) return 'manager/raft/core';
  const parts = path.split('/').slice(0, -1);
  return parts.length === 1 ? path : parts.slice(0, 2).join('/');
}

function topDirectory(path: string): string {
  return path.split('/')[0] ?? '';
}

export function isTest(path: string): boolean {
  return path.endsWith('.test.ts') || path.startsWith('test/') || path.includes('/testing/');
}
