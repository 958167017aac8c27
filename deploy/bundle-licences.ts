import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Metafile } from 'esbuild';

const licenceFile = /^(licen[cs]e|copying|notice|copyrightnotice)(-\w+)?(\.(md|txt))?$/i;
const licenceSection = /^(#+ *)?licen[cs]e\r?\n.*copyright.*/ims;

/** The directories of the npm packages that esbuild has read. */
export function bundledPackages({ inputs }: Metafile, workingDirectory: string): string[] {
  const directories = Object.keys(inputs).flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  return [...new Set(directories)].map((directory) => resolve(workingDirectory, directory));
}

/** The notice of the library in a directory. Throws if the library has no licence text, so that no package ships without it. */
export function noticeOf(directory: string, title = packageTitle(directory)): string {
  const names = readdirSync(directory).sort();
  const read = (pattern: RegExp): string[] =>
    names.filter((name) => pattern.test(name)).map((name) => readFileSync(join(directory, name), 'utf8').trim());
  const text = read(licenceFile).join('\n\n') || licenceSection.exec(read(/^readme\.md$/i).join())?.[0];
  if (text === undefined) throw new Error(`${title} has no licence text in ${directory}`);
  return `${title}\n\n${text}\n`;
}

export function joinNotices(notices: readonly string[]): string {
  return [...new Set(notices)].sort().join(`\n${'-'.repeat(80)}\n\n`);
}

function packageTitle(directory: string): string {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version } = JSON.parse(manifest) as { name: string; version: string };
  return `${name} ${version}`;
}
