import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

export const projectDirectory = resolve(import.meta.dirname, '../..');

/** A TypeScript file of the project, with what it imports. Paths are relative to the project's directory. */
export interface SourceFile {
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
}

export interface Import {
  /** Path within the project, or the name of a package (`node:fs`, `yaml`). */
  readonly target: string;
  readonly isLocal: boolean;
  readonly typeOnly: boolean;
}

const neverListed = new Set(['.git', 'node_modules', 'dist']);

/** Every file that git knows or would take up; in an unpacked archive every file but what is installed or built. */
export function listFiles(): string[] {
  return (listByGit() ?? listByWalking('')).filter(
    (path) => !path.includes('/.gen-') && existsSync(join(projectDirectory, path)),
  );
}

function listByGit(): string[] | undefined {
  // The directory may belong to another user than the one who tests, as in many CI systems.
  const args = ['-c', 'safe.directory=*', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const options = { cwd: projectDirectory, encoding: 'utf8', maxBuffer: 1 << 26, stdio: 'pipe' } as const;
  try {
    return execFileSync('git', args, options)
      .split('\0')
      .filter((path) => path !== '');
  } catch {
    return undefined;
  }
}

function listByWalking(folder: string): string[] {
  return readdirSync(join(projectDirectory, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (neverListed.has(entry.name)) return [];
    return entry.isDirectory() ? listByWalking(path) : [path];
  });
}

/** All sources but the generated ones. */
export function readSources(): SourceFile[] {
  return listFiles()
    .filter((path) => /\.tsx?$/.test(path) && !path.startsWith('proto/gen/'))
    .map((path) => {
      const text = readFileSync(join(projectDirectory, path), 'utf8');
      return { path, text, imports: findImports(path, text) };
    });
}

const importPattern =
  /^(?:import|export)\s+(type\s)?(?:[^'";]*?\sfrom\s+)?'([^']+)'|\bimport\(\s*'([^']+)'\s*\)(?!\s*\.\s*[A-Z])/gm;

export function findImports(path: string, text: string): Import[] {
  return [...stripComments(text).matchAll(importPattern)].map((match) => {
    const name = match[2] ?? match[3] ?? '';
    const isLocal = name.startsWith('.');
    const target = isLocal ? relative(projectDirectory, resolve(projectDirectory, dirname(path), name)) : name;
    return { target, isLocal, typeOnly: match[1] !== undefined };
  });
}

const commentOrString = /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\[\s\S])*`/g;

function stripComments(text: string): string {
  return text.replace(commentOrString, (found) => (found.startsWith('/') ? ' ' : found));
}

/** The code alone: comments and the insides of plain strings are taken out, so that words in them mean nothing. */
export function codeOf(text: string): string {
  return text.replace(commentOrString, (found) => {
    if (found.startsWith('/')) return ' ';
    return found.startsWith('`') ? found : "''";
  });
}
