import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { installGlobals } from './globals.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** The agent's own state files. Its volumes are behind the storage driver. */
const agentFiles =
  /^agent\/(host\/files|runtime\/lifecycle\/watchdog|volume\/(staging|swap)|worker\/(lease\/(fence|standby-renewals)|interruption-record|log-spool|task-store|move\/marker|replica\/replica|storage\/(state|file-writes)))\.ts$/;

const backupFiles = /^agent\/backup\/(clone|probe|repository|restic|stage-copy|tree-copy|restore\/(place|steps))\.ts$/;

/** Which import of which files leads to a module of `modules/`. */
const redirects: readonly { readonly from: RegExp; readonly name: RegExp; readonly to: string }[] = [
  { from: /^manager\/raft\//, name: /^node:fs\/promises$/, to: 'fs-promises' },
  { from: /^manager\/raft\/files\.ts$/, name: /^node:fs$/, to: 'fs' },
  { from: /^(manager|proto\/base)\/(?!.*virtual-clock)/, name: /^node:timers\/promises$/, to: 'timers-promises' },
  {
    from: /^(manager\/raft\/log\/segment|manager\/raft\/membership\/recover|manager\/state|proto\/base\/(id|cipher))\.ts$/,
    name: /^node:crypto$/,
    to: 'crypto',
  },
  { from: /^manager\/raft\//, name: /\/proto\/rpc\/index\.ts$/, to: 'rpc' },
  { from: /^manager\/dispatcher\//, name: /\/reachable\.ts$/, to: 'reachable' },
  { from: /^proto\/base\/index\.ts$/, name: /^\.\/log\.ts$/, to: 'log' },
  { from: agentFiles, name: /^node:fs\/promises$/, to: 'fs-promises' },
  { from: agentFiles, name: /^node:fs$/, to: 'fs' },
  {
    from: /^(agent\/(volume\/(store|staging)|backup\/(capture|staging))|manager\/backups\/configure)\.ts$/,
    name: /^node:crypto$/,
    to: 'crypto',
  },
  { from: backupFiles, name: /^node:fs\/promises$/, to: 'fs-promises' },
  { from: backupFiles, name: /^node:fs$/, to: 'fs' },
  { from: backupFiles, name: /\/host\/index\.ts$/, to: 'host' },
  { from: /^agent\/volume\/store\.ts$/, name: /\/host\/index\.ts$/, to: 'host' },
  { from: /^agent\/backup\/tree-copy\.ts$/, name: /\/volume\/index\.ts$/, to: 'volume' },
  { from: /^agent\/(host\/files|backup\/staging)\.ts$/, name: /\/keyed-lock\.ts$/, to: 'keyed-lock' },
  { from: /^agent\/telemetry\/stats-sampler\.ts$/, name: /^node:os$/, to: 'os' },
  { from: /^agent\/telemetry\/stats-sampler\.ts$/, name: /^node:fs$/, to: 'fs' },
  { from: /^agent\/(membership\/certificate|backup\/state)\.ts$/, name: /\/proto\/rpc\/index\.ts$/, to: 'rpc' },
  { from: /^proto\/rpc\/tls\/fetch-root\.ts$/, name: /\/client\.ts$/, to: 'rpc' },
  { from: /^manager\/(notifications|certificates)\//, name: /\/http\/transport\.ts$/, to: 'transport' },
  { from: /^cli\/client\/engine\.ts$/, name: /^node:net$/, to: 'net' },
  {
    from: /^(agent\/(session|worker|legacy|engine-api\/swarm)|cli\/client)\//,
    name: /\/proto\/rpc\/index\.ts$/,
    to: 'rpc',
  },
];

/** A change of a source file as it is loaded; for faults that are planted. */
export interface Edit {
  /** From the project's root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

let isInstalled = false;

/**
 * From here on production code that is loaded (by a later `import()`) finds a simulated operating system beneath it
 * whenever it runs in a simulated process, and the real one everywhere else.
 */
export function installMachine(edits: readonly Edit[] = []): void {
  if (isInstalled) return;
  isInstalled = true;
  installGlobals();
  registerHooks({
    resolve(specifier, context, next) {
      const parent = pathOf(context.parentURL);
      const redirect = parent && redirects.find(({ from, name }) => from.test(parent) && name.test(specifier));
      return next(redirect ? new URL(`./modules/${redirect.to}.ts`, import.meta.url).href : specifier, context);
    },
    load(url, context, next) {
      const loaded = next(url, context);
      const wanted = edits.filter(({ file }) => file === pathOf(url));
      if (wanted.length === 0) return loaded;
      const { source = '' } = loaded;
      const text = typeof source === 'string' ? source : new TextDecoder().decode(source ?? undefined);
      return { ...loaded, source: wanted.reduce(apply, text) };
    },
  });
}

function pathOf(url: string | undefined): string | undefined {
  const path = url?.startsWith('file:') ? fileURLToPath(url) : undefined;
  return path?.startsWith(root) ? path.slice(root.length) : undefined;
}

function apply(source: string, { file, find, replace }: Edit): string {
  const count = source.split(find).length - 1;
  if (count !== 1) throw new Error(`expected one match in ${file}, found ${count}: ${find}`);
  return source.replace(find, () => replace);
}
