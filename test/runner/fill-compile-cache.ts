/**
 * Fills the directory in NODE_COMPILE_CACHE for every source file. A test process that finds all its files there does not have to load
 * the type stripper, which takes longer than most tests.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { listFiles, projectDirectory } from '../tidy/sources.ts';

const files = listFiles().filter((path) => /^(?!cli\/dashboard\/web\/|proto\/gen\/).*(?<!\.d)\.ts$/.test(path));
const imports = files.map((path) => `import ${JSON.stringify(pathToFileURL(join(projectDirectory, path)))};`);
// Node compiles all modules, then links them, and then runs them. The missing name makes it stop before any of them runs.
const source = [...imports, "import { missing } from 'node:os';"].join('\n');
// If a file has an error, its own test or the type check reports that.
await import(`data:text/javascript,${encodeURIComponent(source)}`).catch(() => undefined);
