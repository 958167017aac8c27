import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'esbuild';

/** The libraries that the page contains, with their licence files. */
const licences = { preact: 'LICENSE', cytoscape: 'LICENSE', uplot: 'LICENSE' };

/** Builds the files that `tsctl dashboard` serves. */
export async function bundleDashboard(project: string, target: string): Promise<void> {
  const modules = join(project, 'node_modules');
  await build({
    absWorkingDir: join(project, 'cli/dashboard/web'),
    entryPoints: ['main.tsx', 'style.css', 'index.html', 'icon.svg'],
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: target,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2023',
    // esbuild ignores tsconfig.json when the checkout lies below a node_modules directory.
    jsx: 'automatic',
    jsxImportSource: 'preact',
    logLevel: 'warning',
  });
  const notices = Object.entries(licences).map(([name, file]) => noticeOf(join(modules, name), file));
  await writeFile(join(target, 'licenses.txt'), (await Promise.all(notices)).join(`\n${'-'.repeat(80)}\n\n`));
}

async function noticeOf(directory: string, licenceFile: string): Promise<string> {
  const { name, version, repository } = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8')) as {
    name: string;
    version: string;
    repository: { url: string };
  };
  return `${name} ${version}\nSource code: ${repository.url}\n\n${await readFile(join(directory, licenceFile), 'utf8')}`;
}
