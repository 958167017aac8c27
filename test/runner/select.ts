import { hash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { isTestCode, kindOf, loadedBy, type Kind, type Sources } from './kinds.ts';

export interface Job {
  /** A `vm` job repeats a test file on the kernel of a Debian release. */
  readonly kind: Kind | 'check' | 'vm';
  /** The name of a check, or the path of a test file. That of a `vm` job is `vm/RELEASE/PATH`. */
  readonly name: string;
}

const checks = ['format', 'types', 'lint'];
/** Sets up three hosts, and deploys, updates and backs up an app with a database. */
export const mainClusterTest = 'test/e2e/getting-started.test.ts';
export const shortSimulation = /^test\/sim\/(core|raft|cluster)\/chaos\.test\.ts$/;
/** These start the runner many times, and test nothing of the product. */
const runnerTests = /^test\/runner\//;
/** The labs that the gate runs, by what a user relies on. */
export const labsOfGate: Readonly<Record<string, readonly string[]>> = {
  deploying: [mainClusterTest],
  scaling: ['test/e2e/services.test.ts'],
  rights: ['test/e2e/privileges.test.ts', 'test/e2e/remote-access.test.ts'],
  'network policies': ['test/e2e/network-policy.test.ts'],
  data: ['test/e2e/volumes.test.ts', 'test/compat/deleted-volumes.test.ts'],
  failover: ['test/e2e/failover.test.ts'],
  restoring: ['test/e2e/backups.test.ts'],
  upgrading: ['test/e2e/upgrade.test.ts', 'test/compat/transcript.test.ts'],
  'rolling an upgrade back': ['test/e2e/upgrade-trial.test.ts'],
};
/** What these tests exercise depends on the kernel's version and configuration. */
const kernelTests = /^agent\/network\//;
const debianReleases = [12, 13];
/** The groups that are too long for one CI job, and the number of parts into which each is divided. */
const partCounts: Readonly<Record<string, number>> = { 'full-lab': 4, 'full-long': 3, 'full-vm': 2 };
/** The seeds and crash points of a sweep that its sample in the gate leaves out. */
const restOfSweep = /^test\/sim\/.*\.full\.test\.ts$/;
/** Every program reads or depends on these without importing them. */
const globalInputs = /^package(-lock)?\.json$|\.proto$/;

export function allJobs(sources: Sources): Job[] {
  const files = [...sources.keys()].filter((path) => path.endsWith('.test.ts')).sort();
  const tests = files.map((name) => ({ kind: kindOf(name, sources), name }));
  const repeated = tests.filter(({ kind, name }) => kind !== 'pure' && kernelTests.test(name));
  return [
    ...checks.map((name): Job => ({ kind: 'check', name })),
    ...tests,
    ...debianReleases.flatMap((release) =>
      repeated.map(({ name }): Job => ({ kind: 'vm', name: `vm/${release}/${name}` })),
    ),
  ];
}

/** The test file that a job runs. */
export function fileOf({ kind, name }: Job): string {
  return kind === 'vm' ? name.replace(/^vm\/\d+\//, '') : name;
}

function isQuick({ kind, name }: Job): boolean {
  if (runnerTests.test(name)) return false;
  return ['check', 'static', 'pure', 'unit'].includes(kind) || name === mainClusterTest || shortSimulation.test(name);
}

function isInGate({ kind, name }: Job): boolean {
  if (kind === 'lab' || kind === 'long') return Object.values(labsOfGate).some((names) => names.includes(name));
  return kind !== 'guest' && kind !== 'vm' && !restOfSweep.test(name);
}

/** Each job is in one group, so a CI service that runs all groups side by side runs every job once. */
export function groupOf(job: Job): string {
  if (isQuick(job)) return 'quick';
  const group = `${isInGate(job) ? 'gate' : 'full'}-${job.kind}`;
  const count = partCounts[group];
  return count === undefined ? group : `${group}-${(hash('sha256', job.name, 'buffer').readUInt32BE() % count) + 1}`;
}

/** Whether an argument of `test/run` selects a job. */
export function selects(word: string, job: Job): boolean {
  if (word === groupOf(job)) return true;
  if (word === 'gate') return isInGate(job);
  if (word === 'full') return true;
  if (word === job.kind || (word === 'unit' && job.kind === 'pure')) return true;
  return [word, `test/${word}`].some((path) => `${job.name}/`.startsWith(`${path}/`));
}

/** The jobs that a change to these files can affect. README.md gives the rules. */
export function affectedJobs(changed: readonly string[], jobs: readonly Job[], sources: Sources): Job[] {
  const runsBundle = ({ kind }: Job): boolean => kind === 'lab' || kind === 'long';
  const inputs = jobs.map((job) => ({ job, files: loadedBy(fileOf(job), sources) }));
  const usersOf = (path: string): Job[] => {
    if (globalInputs.test(path)) return jobs.filter((job) => !runsBundle(job));
    const importers = inputs.filter(({ files }) => files.some((file) => file.path === path));
    const isProduct = /^(proto|manager|agent|cli)\//.test(path) && !isTestCode(path);
    if (importers.length > 0) return importers.map(({ job }) => job).filter((job) => !(isProduct && runsBundle(job)));
    const endings = ["'", '`', ' '].map((end) => `/${basename(path)}${end}`).concat(`'${basename(path)}'`);
    const naming = inputs.filter(({ files }) =>
      files.some((file) => isTestCode(file.path) && endings.some((ending) => file.text.includes(ending))),
    );
    return [...naming.map(({ job }) => job), ...(path.endsWith('.md') ? [] : nearestJobs(dirname(path), jobs))];
  };
  const affected = new Set(changed.flatMap(usersOf));
  const changesBundle = changed.some((path) => !isTestCode(path) && !path.endsWith('.md'));
  return jobs.filter(
    (job) =>
      (affected.has(job) && job.kind !== 'vm') ||
      job.kind === 'check' ||
      selects('tidy', job) ||
      (changesBundle && job.name === mainClusterTest),
  );
}

function nearestJobs(directory: string, jobs: readonly Job[]): Job[] {
  const found = jobs.filter(({ name }) => dirname(name) === directory);
  return found.length > 0 || directory === '.' ? found : nearestJobs(dirname(directory), jobs);
}
