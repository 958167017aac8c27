import { createHash, hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { parseSync } from 'oxc-parser';
import type { SourceFile } from '../tidy/sources.ts';
import { isTestCode, loadedBy, type Sources } from './kinds.ts';
import { fileOf, type Job } from './select.ts';

/** The digest of each of the project's files, by path. */
export type Digests = ReadonlyMap<string, string>;

/** These jobs read the project's files as text, or run other test files. */
const readsEverything: readonly Job['kind'][] = ['check', 'static', 'guest'];
/** The rest of the runner only selects tests, which does not change their results. */
const runsTests = /^test\/runner\/(blocking-output|outcomes|shared-process)\.ts$/;
/** The scripts and fixtures in these directories are inputs only of the tests that load code from the directory, or name it. */
const separateDirectories = ['test/apps/', 'test/compat/', 'test/firewalls/', 'test/vm/'];
const pageName = /(?<=['"`/])[\w-]+\.md(?=['"`])/g;
/** Code such as `'*.md'` or `${name}.md` can read any page. */
const anyPage = /(?<![\w-])\.md['"`]/;
const sourceName = /[\w.-]+\.tsx?(?=['"` ])/g;
const importLine = /\bfrom '[^']+';/g;

/** What the text of a source refers to without importing it. */
interface Mentions {
  readonly anyPage: boolean;
  /** Paths, as if each page were beside the source. */
  readonly pages: readonly string[];
  readonly helpers: readonly string[];
  /** Those of `separateDirectories` that the source is in or names. */
  readonly directories: readonly string[];
}

/** Works out which files can change the result of a job. README.md gives the rules, which include too much where they cannot tell. */
export class Inputs {
  readonly #sources: Sources;
  readonly #digests: Digests;
  readonly #environment: string;
  readonly #wholeProject: string;
  readonly #helpersByName: ReadonlyMap<string, readonly string[]>;
  readonly #mentions = new Map<SourceFile, Mentions>();
  readonly #digestsOfCode = new Map<string, string>();
  readonly #digestsOfGroups = new Map<string, string>();

  /** `environment` stands for everything outside the project that a result depends on. */
  constructor(sources: Sources, digests: Digests, environment: string) {
    this.#sources = sources;
    this.#digests = digests;
    this.#environment = environment;
    this.#wholeProject = hash('sha256', [...digests].join('\n'));
    const helpers = [...sources.keys()].filter((path) => isTestCode(path) && !path.endsWith('.test.ts'));
    this.#helpersByName = Map.groupBy(helpers, (path) => basename(path));
  }

  /** A hash that changes whenever one of the job's inputs does. */
  hashOf(job: Job): string {
    const { kind, name } = job;
    const parts = [this.#environment, kind, name];
    if (readsEverything.includes(kind)) return hash('sha256', [...parts, this.#wholeProject].join('\n'));
    const used = this.#usedBy(fileOf(job));
    parts.push(this.#group('shared', (path) => this.#isSharedInput(path)));
    if (kind !== 'pure') parts.push(this.#group('product', (path) => this.#sources.has(path) && !isTestCode(path)));
    // The simulated machine loads its modules by computed paths.
    if (kind === 'sim')
      parts.push(this.#group('sim', (path) => /^test\/sim\/(machine|agent)\/.*(?<!\.test)\.ts$/.test(path)));
    for (const directory of this.#directoriesOf(job, used))
      parts.push(this.#group(directory, (path) => path.startsWith(directory) && this.#isScriptOrFixture(path)));
    parts.push(this.#pagesOf(used));
    parts.push(...used.map(({ path }) => `${path} ${this.#digestOf(path)}`));
    return hash('sha256', parts.join('\n'));
  }

  /** Scripts, fixtures, protos, settings and the code that runs tests: a test can depend on these without importing them. */
  #isSharedInput(path: string): boolean {
    if (separateDirectories.some((directory) => path.startsWith(directory))) return false;
    return runsTests.test(path) || this.#isScriptOrFixture(path);
  }

  #isScriptOrFixture(path: string): boolean {
    return !isPage(path) && !this.#sources.has(path);
  }

  #directoriesOf({ kind }: Job, used: readonly SourceFile[]): Set<string> {
    const named = used.flatMap((file) => this.#mentionsOf(file).directories);
    return new Set([...named, ...(kind === 'vm' ? ['test/vm/'] : [])]);
  }

  /** The sources that a test file loads, and the helpers that its test code names in order to start them as programs. */
  #usedBy(path: string): SourceFile[] {
    const used = new Set(loadedBy(path, this.#sources));
    for (const file of used) {
      for (const helper of this.#mentionsOf(file).helpers)
        for (const loaded of loadedBy(helper, this.#sources)) used.add(loaded);
    }
    return [...used];
  }

  /** Hundreds of jobs load the same sources, so each text is searched only once. */
  #mentionsOf(file: SourceFile): Mentions {
    const known = this.#mentions.get(file);
    if (known !== undefined) return known;
    const { path, text } = file;
    const names = isTestCode(path) ? (text.replaceAll(importLine, '').match(sourceName) ?? []) : [];
    const mentions = {
      anyPage: anyPage.test(text),
      pages: text.includes('.md') ? (text.match(pageName) ?? []).map((name) => join(dirname(path), name)) : [],
      helpers: names.flatMap((name) => this.#helpersByName.get(name) ?? []),
      directories: separateDirectories.filter(
        (one) => path.startsWith(one) || new RegExp(`['"\`/]${basename(one)}['"\`/]`).test(text),
      ),
    };
    this.#mentions.set(file, mentions);
    return mentions;
  }

  /** The digest of the pages that the files name. A name stands for such a page in the manual, at the top level, and beside the file. */
  #pagesOf(used: readonly SourceFile[]): string {
    const mentions = used.map((file) => this.#mentionsOf(file));
    if (mentions.some((one) => one.anyPage)) return this.#group('pages', isPage);
    const named = mentions.flatMap(({ pages }) => pages);
    const names = new Set(named.map((path) => basename(path)));
    const isNamed = (path: string): boolean =>
      named.includes(path) || names.has(path) || (path.startsWith('deploy/docs/') && names.has(basename(path)));
    return this.#group(`pages ${named.join()}`, isNamed);
  }

  /** The digest of a source leaves out its comments, so that rewording them repeats no test that only runs the code. */
  #digestOf(path: string): string | undefined {
    const source = this.#sources.get(path);
    if (source === undefined) return this.#digests.get(path);
    const digest = this.#digestsOfCode.get(path) ?? hash('sha256', withoutComments(source));
    this.#digestsOfCode.set(path, digest);
    return digest;
  }

  #group(name: string, includes: (path: string) => boolean): string {
    let digest = this.#digestsOfGroups.get(name);
    if (digest === undefined) {
      const group = createHash('sha256');
      for (const path of this.#digests.keys()) if (includes(path)) group.update(`${path} ${this.#digestOf(path)}\n`);
      digest = group.digest('hex');
      this.#digestsOfGroups.set(name, digest);
    }
    return digest;
  }
}

/** Removes each comment that has its lines to itself, together with the line break before it. */
function withoutComments({ path, text }: SourceFile): string {
  let [code, position] = ['', 0];
  for (const { start, end } of parseSync(path, text).comments) {
    const lineBreak = Math.max(text.lastIndexOf('\n', start), 0);
    if (text.slice(lineBreak, start).trim() !== '' || text[end] !== '\n') continue;
    code += text.slice(position, lineBreak);
    position = end;
  }
  return code + text.slice(position);
}

function isPage(path: string): boolean {
  return path.endsWith('.md');
}
