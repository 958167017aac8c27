import { schemaKeys } from '../../../cli/schema/validate.ts';
import type { Cluster, Task } from '../cluster.ts';

/** A deployed topic, as one of its checks sees it. */
export interface Deployed {
  readonly cluster: Cluster;
  /** The project directory on every host. Containers have it at `/out`, and Compose files as `${OUT}`. */
  readonly folder: string;
  /** The name of the check's service in the cluster. */
  readonly service: string;
  /** The tasks of the check's service, including those that have ended. */
  readonly tasks: () => Promise<Task[]>;
  /** Waits until a file in the project directory matches, and returns its text. */
  readonly written: (file: string, pattern: RegExp) => Promise<string>;
  /** Runs a script on a host, in the project directory. */
  readonly shell: (host: string, script: string) => Promise<string>;
  /** Deploys the topic again, with more variables. */
  readonly redeploy: (variables: Record<string, string>) => Promise<void>;
}

/** One service and the effect that its keys must have. The keys in `service` and `file` are the ones that it proves. */
export interface Check {
  readonly service?: object;
  /** Top-level sections. */
  readonly file?: object;
  /** Keys of the service that the check needs and does not prove. */
  readonly given?: object;
  /** Top-level sections that the check needs and does not prove. */
  readonly givenFile?: object;
  /** A script for the container, and its output with whitespace collapsed. A container without the keys must print something else. */
  readonly sees?: readonly [script: string, output: RegExp];
  /** For effects outside the container. */
  readonly verify?: (deployed: Deployed) => Promise<unknown>;
}

type HostAccess = Pick<Deployed, 'cluster' | 'folder' | 'shell'>;

/** Checks that share one deploy, by the name of their service. */
export interface Topic {
  readonly stack: string;
  readonly checks: Readonly<Record<string, Check>>;
  /** Files of the project directory. */
  readonly files?: Readonly<Record<string, string>>;
  /** Flags of `stack deploy`; `--detach` by default. */
  readonly flags?: readonly string[];
  readonly prepare?: (access: HostAccess) => Promise<unknown>;
  readonly restore?: (access: HostAccess) => Promise<unknown>;
}

export const on = (host: string): object => ({ deploy: { placement: { constraints: [`node.hostname == ${host}`] } } });

/** The command that runs a script, which Compose must not interpolate. */
export const sh = (script: string): { command: string[] } => ({
  command: ['sh', '-c', script.replaceAll('$', '$$$$')],
});

const known = new Set(schemaKeys);

function keysIn(value: unknown, prefix: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => keysIn(item, prefix));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, child]) =>
    known.has(prefix + name) ? [prefix + name, ...keysIn(child, `${prefix}${name}.`)] : keysIn(child, `${prefix}*.`),
  );
}

/** The schema keys that the checks of these topics deploy and assert on. */
export function provenKeys(topics: readonly Topic[]): Set<string> {
  const checks = topics.flatMap((topic) => Object.values(topic.checks)).filter(({ sees, verify }) => sees ?? verify);
  return new Set(checks.flatMap(({ service, file }) => keysIn([{ services: { service } }, file], '')));
}
