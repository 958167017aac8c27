import type { EnvironmentSource } from '../../proto/gen/tallship/v1/EnvironmentSource.ts';
import { formatPosition, type Scalar, type SourcePosition } from './tree.ts';

type Values = Readonly<Record<string, string>>;

/** What one load has learnt about a file in a service's `env_file`. */
export interface ServiceFile {
  readonly isRaw: boolean;
  readonly isMissing: boolean;
  /** The names that the file assigns, or that the stored variables assigned in its place. */
  readonly names: Set<string>;
  /** The values that reach a service, because neither a later file nor `environment` replaces them. */
  readonly values: Map<string, string>;
  /** The keys of the services that name the file. */
  readonly services: Set<string>;
}

/** A value that a service gets in place of the values of one or more of its env files. */
interface Replacement {
  readonly name: string;
  readonly value: string | undefined;
  /** The absolute path of the env file that wins. Undefined if the service's `environment` wins. */
  readonly winner: string | undefined;
  /** The absolute paths of the env files that lose, in the service's order. */
  readonly losers: readonly string[];
}

interface LogOptions {
  /** Returns the variables that replace a service's missing env file, if there are any. The path is absolute. */
  readonly standInFor?: (path: string) => Values | undefined;
  /** Returns the next step for a user who has not set a variable. */
  readonly adviceFor?: (name: string) => string;
  /** Returns the next step for a user who lacks a service's required env file. */
  readonly adviceForFile?: (path: string) => string;
}

export const localAdvice = 'set it in the shell or in .env';

/** Supplies the variables that the shell and the env files lack, and notes what one load of a project has read. */
export class VariableLog {
  /** The variables that were substituted, with their values. */
  readonly used = new Map<string, string>();
  /** The variables that were looked up, but are set neither in the shell nor in an env file. */
  readonly missed = new Set<string>();
  /** The unset variables that were replaced by an empty string, with the position of their first use. */
  readonly blanked = new Map<string, SourcePosition>();
  /** Unset variables whose default was used instead. */
  readonly defaulted = new Map<string, SourcePosition>();
  /** The variables that were looked up and found locally, including those of secrets. The values must not be stored or printed. */
  readonly local: { readonly name: string; readonly value: string }[] = [];
  /** The assignments in the env files that serve interpolation, in order of precedence. */
  readonly assignments: (readonly [string, Scalar])[] = [];
  /** The env files that services name, by absolute path. */
  readonly serviceFiles = new Map<string, ServiceFile>();
  /** The values must not be stored or printed. */
  readonly replacements: Replacement[] = [];
  readonly options: LogOptions;
  /** Whether the project has a `.env` file, or the user has named another env file or disabled env files. */
  hasEnvFile = false;
  readonly #fallbacks: ReadonlyMap<string, string>;
  /** The variables that each scalar refers to, by the scalar's position. */
  readonly #references = new Map<string, Set<string>>();
  /** The variables that the values of each name refer to, in any env file or service. */
  readonly #sources = new Map<string, Set<string>>();
  readonly #environmentNames = new Set<string>();

  constructor(fallbacks: Values = {}, options: LogOptions = {}) {
    this.options = options;
    this.#fallbacks = new Map(Object.entries(fallbacks));
  }

  /**
   * Returns the variable's value and records it in `used`. `found` is the value from the shell or the env files; without it, the fallback
   * applies.
   */
  resolve(name: string, found: string | undefined): string | undefined {
    const value = this.resolveSecret(name, found);
    if (value !== undefined) this.used.set(name, value);
    return value;
  }

  /** Like `resolve`, but does not record the value in `used`, because a secret's content must not be stored anywhere but in the secret. */
  resolveSecret(name: string, found: string | undefined): string | undefined {
    if (found === undefined) this.missed.add(name);
    else this.local.push({ name, value: found });
    return found ?? this.#fallbacks.get(name);
  }

  adviceFor(name: string): string {
    return this.options.adviceFor?.(name) ?? localAdvice;
  }

  /** Records that a service names an env file, and returns the file's entry in `serviceFiles`. */
  noteServiceFile(path: string, service: string, state: Pick<ServiceFile, 'isRaw' | 'isMissing'>): ServiceFile {
    const file = this.serviceFiles.get(path) ?? { ...state, names: new Set(), values: new Map(), services: new Set() };
    this.serviceFiles.set(path, file);
    file.services.add(service);
    return file;
  }

  /** Records that the scalar at `at` refers to a variable. */
  noteReference(at: SourcePosition, name: string): void {
    const key = formatPosition(at);
    this.#references.set(key, (this.#references.get(key) ?? new Set<string>()).add(name));
  }

  /** Records that an env file assigns the scalar at `at` to a name. */
  noteAssignment(name: string, at: SourcePosition): void {
    for (const source of this.#references.get(formatPosition(at)) ?? [])
      this.#sources.set(name, (this.#sources.get(name) ?? new Set<string>()).add(source));
  }

  /** Records that a service's environment has the scalar at `at` under a name. */
  noteEnvironment(name: string, at: SourcePosition): void {
    this.#environmentNames.add(name);
    this.noteAssignment(name, at);
  }

  /** For each name in the services' environments, the variables that its values depend on, directly or not. */
  environmentSources(): EnvironmentSource[] {
    return [...this.#environmentNames].toSorted().map((name) => {
      const reached = new Set(this.#sources.get(name));
      for (const one of reached) for (const source of this.#sources.get(one) ?? []) reached.add(source);
      return { name, variables: [...reached].toSorted() };
    });
  }

  /** Records that an unset variable was replaced by `text`. */
  noteUnset(name: string, text: string, at: SourcePosition): void {
    const uses = text === '' ? this.blanked : this.defaulted;
    if (!uses.has(name)) uses.set(name, at);
  }
}
