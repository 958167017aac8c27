/** Runs the commands of the GitHub Actions workflow that the project ships, as a runner would. */
import { readFile } from 'node:fs/promises';
import { parse } from 'yaml';
import { execResult, type RunResult } from '../../deploy/lab/index.ts';
import { tsctl, withFile, type Cluster } from './cluster.ts';

export type Job = 'diff' | 'preview' | 'deploy';

interface Workflow {
  readonly env: { readonly STACK: string };
  readonly jobs: Record<Job, { readonly steps: readonly { run?: string; env?: Record<string, string> }[] }>;
}

export const workflow: Workflow = parse(
  await readFile(new URL('../../deploy/stacks/github-actions.yaml', import.meta.url), 'utf8'),
);

export interface WorkflowRun {
  /** The host that runs the commands. */
  readonly runner: string;
  /** The run's directory on that host. The project is in its subdirectory `checkout`, and the steps' summary in the file `summary`. */
  readonly directory: string;
  readonly stack: string;
  /** The repository's secrets by name. */
  readonly secrets: Readonly<Record<string, string>>;
  readonly commit?: string;
  readonly actor?: string;
}

/** Longer than the `--timeout` of the workflow's commands. */
const stepMsMax = 6 * 60_000;

/** Creates what the workflow needs in the cluster, and returns the repository's secrets. */
export async function createSecrets(cluster: Cluster, stack: string): Promise<Record<string, string>> {
  const credentials = {
    TALLSHIP_READ_ONLY: `--role read-only --stack ${stack}`,
    TALLSHIP_DEPLOYER: `--role deployer --stack ${stack} --domain ${stack}.example.test`,
    TALLSHIP_PREVIEW: `--role deployer --stack ${stack}-pr-* --domain ${stack}-pr-*.example.test --grant data:${stack} --grant secret:preview-password`,
  };
  const secrets: Record<string, string> = {};
  for (const [name, flags] of Object.entries(credentials))
    secrets[name] = (await tsctl(cluster, ['credential', 'create', ...flags.split(' '), name])).trim();
  await withFile('login', 'team:password', (path) => tsctl(cluster, ['secret', 'create', 'preview-password', path]));
  return secrets;
}

/** Runs the steps that have a credential, for pull request 42. The other steps check out the project and install tsctl. */
export async function runWorkflowJob(cluster: Cluster, job: Job, options: WorkflowRun): Promise<RunResult[]> {
  const { runner, directory, stack, secrets, commit = '0123456789abcdef', actor = 'bot' } = options;
  const values = new Map([
    ['${{ github.event.pull_request.number }}', '42'],
    ...Object.entries(secrets).map(([name, value]) => [`\${{ secrets.${name} }}`, value] as const),
  ]);
  const results: RunResult[] = [];
  for (const { run, env } of workflow.jobs[job].steps) {
    if (run === undefined || env === undefined) continue;
    const variables = [
      `STACK=${stack}`,
      `GITHUB_SHA=${commit}`,
      `GITHUB_ACTOR=${actor}`,
      `RUNNER_TEMP=${directory}`,
      `GITHUB_STEP_SUMMARY=${directory}/summary`,
      ...Object.entries(env).map(([name, value]) => `${name}=${values.get(value) ?? value}`),
    ];
    const command = ['env', '-C', `${directory}/checkout`, ...variables, 'bash', '--norc', '-ec', run];
    results.push(await execResult(cluster.lab, runner, command, { timeoutMs: stepMsMax }));
  }
  return results;
}
