import { basename, dirname } from 'node:path';
import { isTestCode, kindOf, loadedBy, type Kind, type Sources } from './kinds.ts';

export interface Job {
  readonly kind: Kind | 'check';
  /** The path of a test file, or the name of a check. */
  readonly name: string;
}

const checks = ['format', 'types', 'lint'];
/** Sets up three hosts, and deploys, updates and backs up an app with a database. */
export const mainClusterTest = 'test/e2e/getting-started.test.ts';
export const shortSimulation = /^test\/sim\/(core|raft|cluster)\/chaos\.test\.ts$/;
/** These start the runner many times, and test nothing of the product. */
const runnerTests = /^test\/runner\//;
/** The lab tests of the gate. They protect released behaviour, rights and data, or scale a service. */
const labsOfGate = [
  /^test\/(compat\/transcript|e2e\/upgrade)\./,
  /^test\/(compat\/deleted-volumes|e2e\/(privileges|volumes|services))\./,
];
/** The integration tests of the gate. They protect data, rights or stored formats. */
const integrationOfGate = [
  /^agent\/(backup\/(clone|maintenance|planted-links|restore\/\w+)|volume\/(archive|databases|data-paths|pool\/pool))\./,
  /^agent\/(worker\/(move\/steps|replica\/[\w-]+)|runtime\/data\/[\w-]+|network\/firewall\/firewall|secret-variables)\./,
  /^agent\/(build\/scope|image\/hostile|runtime\/security\/security-profiles|state-disks|worker\/disk\/disk)\./,
  /^(manager\/ca\/rotation|proto\/model\/data\/other-files|test\/api\/audit)\./,
  /^(manager\/(access|raft\/(crash|full-disk))|proto\/gate\/marks|test\/(clouds\/guards|api\/release-watch))\./,
];
/** The slowest simulations. Cheaper tests of data, rights, restores and bad releases stay in the gate. */
const slowSimulations = [
  /^test\/sim\/(truth\/|incidents\/|(cluster\/(overload|replicated\/chaos)|agent\/commands)\.)/,
  /^test\/sim\/control-plane\/(autoscale|members|mixed-architectures|plan-agreement|shutdowns|updates|late-update)\./,
  /^test\/sim\/control-plane\/(domains|failing-routes|route-options|floating-ip|request-problems|label-mistakes)\./,
  /^test\/sim\/control-plane\/(health|on-call|status-advice|views-agree|stack-commands|stack-selection)\./,
  /^test\/sim\/control-plane\/((compose|deploy|host|table|waiting)-advice|table-problems|doctor-list|notifications)\./,
  /^test\/sim\/control-plane\/(floating-commands|ingress-nodes|stats-since|status-urls|exited-servers|identity)\./,
  /^test\/sim\/control-plane\/(admission|slot-claims|unallocated|pre-start|route-verdicts|outages|risks|canary)\./,
  /^test\/sim\/control-plane\/((running|restored|rollback)-jobs|deployments|cancelled-deploy|held-images|old-version)\./,
  /^test\/sim\/control-plane\/(leftovers|checkpoints|anonymous-data|database-faults|replicated-moves|restore-plans)\./,
  /^test\/sim\/control-plane\/(stacks|previews|stored-env-files|replay|network-policy|status|scenarios)\./,
  /^test\/sim\/control-plane\/(data-rollbacks|release-trial|recovery-advice|stack-ownership|stuck-deploy|agent-stops)\./,
  /^test\/sim\/control-plane\/(stack-variables|backup-rehearsals|anonymous-failover|jobs-and-maintenance)\./,
  /^test\/sim\/control-plane\/(replication-commands|frequent-copies|planned-moves|repairing-deploy|upgrade-choice)\./,
  /^test\/sim\/control-plane\/(operations|one-outcome|prompt-return|volume-labels|changed-mounts|added-replicas)\./,
  /^test\/sim\/control-plane\/(replace-floating-ips|stored-faults|waiting-faults|feeds|rejected-release|sick-hosts|port-ranges)\./,
  /^test\/sim\/control-plane\/(split-volumes|release-cases|placeholder-images|clones|bucket-history|replace-refusals)\./,
  /^test\/sim\/(control-plane\/(placement-groups|volume-preparation)|cluster\/replicated\/fast-failover)\./,
];
/** The seeds and crash points of a sweep that its file in the gate leaves out. */
const restOfSweep = /^test\/sim\/.*\.full\.test\.ts$/;
/** Every program reads or depends on these without importing them. */
const globalInputs = /^package(-lock)?\.json$|\.proto$/;

export function allJobs(sources: Sources): Job[] {
  const files = [...sources.keys()].filter((path) => path.endsWith('.test.ts')).sort();
  return [
    ...checks.map((name): Job => ({ kind: 'check', name })),
    ...files.map((name) => ({ kind: kindOf(name, sources), name })).filter(({ kind }) => kind !== 'manual'),
  ];
}

function isQuick({ kind, name }: Job): boolean {
  if (runnerTests.test(name)) return false;
  return ['check', 'static', 'pure', 'unit'].includes(kind) || name === mainClusterTest || shortSimulation.test(name);
}

function isInGate(job: Job): boolean {
  const matches = (pattern: RegExp): boolean => pattern.test(job.name);
  if (isQuick(job) || labsOfGate.some(matches)) return true;
  if (job.kind === 'integration') return integrationOfGate.some(matches);
  return job.kind === 'sim' && ![...slowSimulations, restOfSweep].some(matches);
}

/** Whether an argument of `test/run` selects a job. */
export function selects(word: string, job: Job): boolean {
  if (word === 'quick') return isQuick(job);
  if (word === 'gate') return isInGate(job);
  if (word === 'full') return true;
  if (word === job.kind || (word === 'unit' && job.kind === 'pure')) return true;
  return [word, `test/${word}`].some((path) => `${job.name}/`.startsWith(`${path}/`));
}

/** The jobs that a change to these files can affect. README.md gives the rules. */
export function affectedJobs(changed: readonly string[], jobs: readonly Job[], sources: Sources): Job[] {
  const runsBundle = ({ kind }: Job): boolean => kind === 'lab' || kind === 'long';
  const inputs = jobs.map((job) => ({ job, files: loadedBy(job.name, sources) }));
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
      affected.has(job) ||
      job.kind === 'check' ||
      selects('tidy', job) ||
      (changesBundle && job.name === mainClusterTest),
  );
}

function nearestJobs(directory: string, jobs: readonly Job[]): Job[] {
  const found = jobs.filter(({ name }) => dirname(name) === directory);
  return found.length > 0 || directory === '.' ? found : nearestJobs(dirname(directory), jobs);
}
