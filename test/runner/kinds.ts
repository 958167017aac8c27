import { codeOf, type SourceFile } from '../tidy/sources.ts';

export type Sources = ReadonlyMap<string, SourceFile>;

/** How `test/run` runs a test file. README.md describes each kind. */
export type Kind = 'pure' | 'unit' | 'integration' | 'static' | 'sim' | 'guest' | 'lab' | 'long';

/** The first match counts. */
const kindsByPath: readonly (readonly [RegExp, Kind])[] = [
  [
    /^test\/(e2e\/reboots|e2e\/healing|e2e\/upgrade-(failures|trial)|e2e\/ubuntu\/\w+|e2e\/import\/(projects|applications)|e2e\/guides\/data|apps\/\w+)\.test\.ts$/,
    'long',
  ],
  [/^test\/(e2e|compat|firewalls)\//, 'lab'],
  [/^test\/(tidy|transcripts|runner|abi)\//, 'static'],
  [/^test\/sim\//, 'sim'],
  [/^test\/guest\//, 'guest'],
  [/^test\/(api|clouds|policies)\//, 'integration'],
];

const programsImport =
  /^(node:child_process|proto\/testing\/requirements\.ts|deploy\/lab\/(run|index)\.ts|agent\/network\/testing\/lab\.ts)$/;
const socketsOrThreadsImport = /^node:(net|https?|http2|tls|dgram|worker_threads)$/;
/** The parsed .proto files are mutable, and all code in a process shares them. */
const schemaImport = /^(protobufjs|proto\/rpc\/schema\.ts)$/;
/** A count of the heap's objects would include those of the other files in the process. */
const heapImport = /^node:v8$/;
const serverCall = /\b(serve|listen)\w*\(/;
/** Any use of these objects, except reading an environment variable. */
const processWideState =
  /\b(process\b(?!\.env\[''\](?! \W{0,2}(?<![=!])= ))|delete process|mock\b|globalThis\b|prototype\b)/;
const topLevelAwait = /^(?!\s)(?:(?!async).)*\bawait\b/m;
/** A helper is evaluated once per process, so files would share its variables, and only the first file would get its hooks. */
const helperState = /^(export let|let|before|after)/m;

/** A file and every source that it can load, directly or indirectly. */
export function loadedBy(path: string, sources: Sources): SourceFile[] {
  const paths = new Set([path]);
  for (const next of paths) {
    for (const { target, typeOnly } of sources.get(next)?.imports ?? []) if (!typeOnly) paths.add(target);
  }
  return [...paths].flatMap((one) => sources.get(one) ?? []);
}

export function isTestCode(path: string): boolean {
  return /^test\/|\/testing\/|\.test\.ts$/.test(path);
}

export function kindOf(path: string, sources: Sources): Kind {
  const byPath = kindsByPath.find(([pattern]) => pattern.test(path));
  if (byPath !== undefined) return byPath[1];
  if (path.startsWith('test/')) throw new Error(`${path} has no kind: add its directory to test/runner/kinds.ts`);
  const loaded = loadedBy(path, sources);
  const testCode = loaded.filter((file) => isTestCode(file.path));
  if (testCode.some((file) => imports(file, programsImport))) return 'integration';
  return loaded.some((file) => imports(file, /^koffi$/)) || testCode.some(needsOwnProcess) ? 'unit' : 'pure';
}

function imports(file: SourceFile, pattern: RegExp): boolean {
  return file.imports.some(({ target, typeOnly }) => !typeOnly && pattern.test(target));
}

function needsOwnProcess(file: SourceFile): boolean {
  const code = codeOf(file.text);
  return (
    [socketsOrThreadsImport, schemaImport, heapImport].some((pattern) => imports(file, pattern)) ||
    [serverCall, processWideState, topLevelAwait].some((pattern) => pattern.test(code)) ||
    (!file.path.endsWith('.test.ts') && helperState.test(code))
  );
}
