import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { AppError, type Credentials } from '../proto/rpc/index.ts';

const schema = z.object({
  nodeId: z.string().min(1),
  hostname: z.string(),
  /** `host:port` by which other nodes reach this manager's API. */
  advertiseAddress: z.string().min(1),
  /** `0.0.0.0:2377` */
  listenAddress: z.string().min(1),
  /** Path of the socket for root on this machine. */
  socket: z.string().min(1),
  stateDirectory: z.string().min(1),
  busDirectory: z.string().min(1),
  certificateFile: z.string().min(1),
  keyFile: z.string().min(1),
  rootFile: z.string().min(1),
  /** JSON in which the agent keeps `managers`, the addresses that it currently knows. */
  membershipFile: z.string().optional(),
  /** `recover`: continue from this manager's state, because the other managers are permanently lost. */
  mode: z.enum(['init', 'join', 'restart', 'recover']),
  /** Keys of the Raft log and snapshots, newest first. Only an agent of format version 1 sends none. */
  dataKeys: z.array(z.string()).optional(),
  join: z.array(z.string()).optional(),
  /** The host's claim to its node, if no leader has accepted it since the boot. */
  unconfirmedClaim: z.object({ generation: z.number(), sequence: z.number(), bootId: z.string() }).optional(),
  init: z
    .object({
      clusterId: z.string().min(1),
      rootKey: z.string(),
      rootCertificate: z.string(),
      spec: z.record(z.string(), z.unknown()),
      /** The new cluster begins with this state, taken by `tsctl cluster snapshot`. */
      snapshotFile: z.string().optional(),
    })
    .optional(),
  /** The user and working directory to switch to. The agent always sets it. */
  sandbox: z.object({ uid: z.int().positive(), gid: z.int().positive(), directory: z.string() }).optional(),
  /** Where the bus listens, for several managers on one machine; the usual ports when absent. */
  busPorts: z.object({ client: z.number(), route: z.number(), leaf: z.number(), history: z.number() }).optional(),
});

/** What the agent writes for its tsmanager. */
export type ManagerConfig = z.infer<typeof schema>;

/** Throws with one line for each problem. The file holds keys, so no message quotes it. */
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
