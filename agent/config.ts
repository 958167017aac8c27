import { readFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { parseNodeResources } from '../proto/model/generic-resources.ts';
import { AppError } from '../proto/rpc/error.ts';

const registry = z
  .strictObject({
    /** Base URL of the registry's API where it is not `https://host[:port]`. */
    url: z.string(),
    mirrors: z.array(z.string()),
    /** Plain HTTP and unverified certificates are accepted. */
    insecure: z.boolean(),
    /** Path of a PEM file with the private authority. */
    caFile: z.string(),
  })
  .partial();

/**
 * `/etc/tallship/agent.yaml`: what Docker's `daemon.json` does for its daemon. Every key may be left out. `deploy/agent.yaml` explains
 * them all to users.
 */
export const schema = z.strictObject({
  stateDirectory: z.string().default('/var/lib/tallship'),
  runDirectory: z.string().default('/run/tallship'),
  logLevel: z.enum(['debug', 'info', 'warn', 'error']).default('info'),
  /** Group whose members may use the Docker-compatible socket; root alone when absent. */
  socketGroup: z.string().optional(),
  /** Where clients of Docker's API find the agent beside its own socket: `unix:///run/docker.sock`, `tcp://0.0.0.0:2376`. */
  hosts: z.array(z.string()).default([]),
  /** For `tcp://`: PEM files. Nobody is let in without a certificate that the authority has signed. */
  tls: z.strictObject({ caFile: z.string(), certificateFile: z.string(), keyFile: z.string() }).optional(),
  dockerSocketMounts: z.enum(['agent', 'host']).default('agent'),
  storageDriver: z.enum(['overlay', 'btrfs', 'vfs']).default('overlay'),
  /** `crun` or `runc`, by name or path. */
  runtime: z.string().default('crun'),
  /** `host[:port]` for image names that name no registry. */
  defaultRegistry: z.string().optional(),
  /** Path put before one-word names there, e.g. `library`. */
  defaultNamespace: z.string().optional(),
  registries: z.record(z.string(), registry).default({}),
  /** `user[:group]`: containers get the ids that /etc/subuid and /etc/subgid set aside for that name, as by `userns-remap`. */
  remapUsers: z.string().optional(),
  /** Docker's `config.json` with logins for those who bring none, such as the cluster's tasks. */
  credentialsFile: z.string().optional(),
  /** For registries and downloads; those of the environment where absent. */
  proxies: z.strictObject({ http: z.string(), https: z.string(), no: z.string() }).partial().default({}),
  /** What layers of images may hold; absolute names lie below the container's root then. */
  layers: z
    .strictObject({ allowDevices: z.boolean().default(true), allowAbsoluteNames: z.boolean().default(false) })
    .default({ allowDevices: true, allowAbsoluteNames: false }),
  /** For containers that name no driver, or the same one without these options. */
  log: z
    .strictObject({ driver: z.string().default('local'), options: z.record(z.string(), z.string()).default({}) })
    .default({ driver: 'local', options: {} }),
  /** For containers that say nothing else: an init as process 1, the size of /dev/shm, and limits by name. */
  containers: z
    .strictObject({
      init: z.boolean().optional(),
      shmSizeBytes: z.int().positive().optional(),
      ulimits: z.record(z.string(), z.strictObject({ soft: z.int(), hard: z.int() })).default({}),
    })
    .default({ ulimits: {} }),
  /** `engine.labels.X` in placement constraints. */
  labels: z.record(z.string(), z.string()).default({}),
  /** Resources that services can reserve: `kind=count`, or `kind=name` once for each unit. */
  genericResources: z
    .array(z.string())
    .superRefine((entries, context) =>
      parseNodeResources(entries).problems.forEach((problem) => context.addIssue(problem)),
    )
    .default([]),
  /** Pools from which bridge networks take their subnets, with the prefix length of each. */
  addressPools: z.array(z.strictObject({ base: z.string(), size: z.int() })).default([]),
  /** Name servers for containers that set none; the host's when empty. */
  dns: z.array(z.string()).default([]),
  /** Domains that such containers try after short names, and options as in resolv.conf(5). */
  dnsSearch: z.array(z.string()).default([]),
  dnsOptions: z.array(z.string()).default([]),
});

export type AgentConfig = z.infer<typeof schema>;

/** Reads and checks the file; a missing one means all defaults. Throws `invalid` with file, line and key. */
export function loadConfig(path: string): AgentConfig {
  let text = '';
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
  }
  return parseConfig(text, path);
}

export function parseConfig(text: string, path: string): AgentConfig {
  const document = parseDocument(text);
  const [syntax] = document.errors;
  if (syntax !== undefined)
    throw new AppError('invalid', `${path}:${syntax.linePos?.[0].line ?? 1}: ${syntax.message.split('\n')[0]}`);
  const result = schema.safeParse(document.toJS() ?? {});
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const key = issue?.path.join('.') ?? '';
  throw new AppError(
    'invalid',
    `${path}: ${key === '' ? '' : `${key}: `}${issue?.message ?? 'not a valid configuration'}`,
  );
}
