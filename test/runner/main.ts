/** Takes the arguments of `test/run`, and prints the kind and the name of each job that they select. */
import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { projectDirectory, readSources } from '../tidy/sources.ts';
import { affectedJobs, allJobs, selects, type Job } from './select.ts';

const sources = new Map(readSources().map((file) => [file.path, file]));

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
  const kinds = [...new Set(jobs.map(({ kind }) => kind))].join(', ');
  throw new Error(`"${word}" selects no test: give quick, full, changed[=COMMIT], a path, or one of ${kinds}`);
}

try {
  const jobs = allJobs(sources);
  const selected = new Set(process.argv.slice(2).flatMap((word) => select(word, jobs)));
  for (const { kind, name } of selected) console.log(kind, name);
} catch (error) {
  console.error(`test/run: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 2;
}
