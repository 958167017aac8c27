/** A project directory's sync records tell a container's changes from the project's, so they are saved and restored with its files. */
import { existsSync, readFileSync } from 'node:fs';
import type { Content } from '../content/index.ts';

export type RecordFiles = Pick<Content['files'], 'exportRecords' | 'importRecords'>;

/** The file with them, beside the data in a snapshot. */
export const recordsName = 'sync.json';

/** The text has paths relative to the source, which a restore may give another name. */
export async function exportRecords(files: RecordFiles, source: string, paths: readonly string[]): Promise<string> {
  const records = Object.entries(await files.exportRecords(paths, 'backup'));
  return JSON.stringify(records.map(([path, record]) => [path.slice(source.length), record]));
}

/** By absolute path; none if the file is missing. */
export function readRecords(file: string, source: string): Record<string, string> {
  const records = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as [string, string][]) : [];
  return Object.fromEntries(records.map(([path, record]) => [source + path, record]));
}
