import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { AppError, type Credentials } from '../proto/rpc/index.ts';

const schema = z.object({
  nodeId: z.string().min(1),
  hostname: z.string(),
  /** `host:port` by which other nodes reach this manager's API. */
  advertiseAddress: z.string().min(1),
  /** The address on which the API listens, such as `0.0.0.0:2377`. */
  listenAddress: z.string().min(1),
  /** The path of the Unix socket on which the manager serves root on this host. */
  socket: z.string().min(1),
  stateDirectory: z.string().min(1),
  busDirectory: z.string().min(1),
  certificateFile: z.string().min(1),
  keyFile: z.string().min(1),
  rootFile: z.string().min(1),
  /** The path of the JSON file in which the agent keeps `managers`, the manager addresses that it currently knows. */
  membershipFile: z.string().optional(),
  /** How the manager starts. `recover` continues from this manager's state after the other managers are permanently lost. */
  mode: z.enum(['init', 'join', 'restart', 'recover']),
  /** Keys of the Raft log and snapshots, newest first. Only an agent of format version 1 sends none. */
  dataKeys: z.array(z.string()).optional(),
  join: z.array(z.string()).optional(),
  /**
   * The host's proof that it, and not a copy of its disk, is this node (see `HostClaim`). It is set if no leader has accepted the claim
   * since the boot.
   */
  unconfirmedClaim: z.object({ generation: z.number(), sequence: z.number(), bootId: z.string() }).optional(),
  init: z
    .object({
      clusterId: z.string().min(1),
      rootKey: z.string(),
      rootCertificate: z.string(),
      spec: z.record(z.string(), z.unknown()),
      /** The path of a file from `tsctl cluster snapshot`, whose state the new cluster begins with. */
      snapshotFile: z.string().optional(),
    })
    .optional(),
  /** The unprivileged system account and the working directory that the process switches to. The agent always sets this field. */
  sandbox: z.object({ uid: z.int().positive(), gid: z.int().positive(), directory: z.string() }).optional(),
  /** The ports on which NATS listens, so that several managers can run on one machine. The default ports apply if it is absent. */
  busPorts: z.object({ client: z.number(), route: z.number(), leaf: z.number(), history: z.number() }).optional(),
});

/** The configuration that the agent writes for its tsmanager. */
export type ManagerConfig = z.infer<typeof schema>;

/** Reads and validates the configuration file. The error has one line for each problem, and never quotes the file, which holds keys. */
export async function readConfig(path: string): Promise<ManagerConfig> {
  const text = await readFile(path, 'utf8');
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new AppError('invalid', 'not valid JSON');
  }
  const { data, error } = schema.safeParse(json);
  if (data !== undefined) return data;
  throw new AppError('invalid', error.issues.map((issue) => [...issue.path, issue.message].join(': ')).join('\n'));
}

export async function readCredentials(config: ManagerConfig): Promise<Credentials> {
  const [certificate, key, root] = await Promise.all(
    [config.certificateFile, config.keyFile, config.rootFile].map((path) => readFile(path, 'utf8')),
  );
  return { certificate: certificate ?? '', key: key ?? '', root: root ?? '' };
}
