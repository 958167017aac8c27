/** Takes the arguments of `test/run`, and prints the kind, the name, the hash of the inputs and the group of each job that they select. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { listFiles, projectDirectory, readSources } from '../tidy/sources.ts';
import { Inputs } from './inputs.ts';
import { affectedJobs, allJobs, groupOf, selects, type Job } from './select.ts';

const sources = new Map(readSources().map((file) => [file.path, file]));
/** These variables only keep one run's labs and logs apart from another's. */
const variablesOfRun = /^TALLSHIP_TEST_(LAB|LOGS|RUN|BUNDLE)$/;

function changedSince(commit: string): string[] {
  const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' });
  const tracked = git('diff', '-z', '--name-only', '--no-renames', '--merge-base', commit, '--');
  return (tracked + git('ls-files', '-z', '--others', '--exclude-standard')).split('\0').filter(Boolean);
}

function select(word: string, jobs: readonly Job[]): Job[] {
  const changed = /^changed(?:=(.+))?$/.exec(word);
  if (changed !== null) return affectedJobs(changedSince(changed[1] ?? 'HEAD'), jobs, sources);
  const selected = jobs.filter((job) => selects(relative(projectDirectory, word), job));
  if (selected.length > 0) return selected;
  const words = [...new Set([...jobs.map(({ kind }) => kind), ...jobs.map(groupOf).sort()])].join(', ');
  throw new Error(`"${word}" selects no test: give gate, full, changed[=COMMIT], a path, or one of ${words}`);
}

function digestOf(path: string): string {
  const file = join(projectDirectory, path);
  return `${statSync(file).mode} ${hash('sha256', readFileSync(file))}`;
}

function readInputs(): Inputs {
  const paths = listFiles().sort();
  const settings = Object.entries(process.env)
    .filter(([name]) => /^TALLSHIP_|^NODE_OPTIONS$/.test(name) && !variablesOfRun.test(name))
    .map(([name, value]) => `${name}=${value}`);
  const environment = JSON.stringify([process.version, ...settings.sort()]);
  return new Inputs(sources, new Map(paths.map((path) => [path, digestOf(path)])), environment);
}

try {
  const jobs = allJobs(sources);
  const selected = new Set(process.argv.slice(2).flatMap((word) => select(word, jobs)));
  const inputs = readInputs();
  for (const job of selected) console.log(job.kind, job.name, inputs.hashOf(job), groupOf(job));
} catch (error) {
  console.error(`test/run: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 2;
}
