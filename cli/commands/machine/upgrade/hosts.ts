/** The hosts that an upgrade or a rollback works on. */
import type { Node } from '../../../../proto/model/index.ts';
import { AppError } from '../../../../proto/rpc/error.ts';
import type { Context } from '../../../context.ts';
import { nodeIdOf, type Facts } from '../../../machine/checks/facts.ts';
import { resolveLogin } from '../../../machine/destination.ts';
import type { Host, Login } from '../../../machine/host.ts';
import { withLogins } from '../nodes.ts';

export interface HostFlags {
  readonly identity?: string;
  readonly timeout: number;
  readonly monitor: number;
}

/** The SSH logins of the named machines, or else those of `listAll`. An undefined entry stands for the local host. */
export async function loginsOf(
  context: Context,
  references: readonly string[],
  { identity }: HostFlags,
  listAll: () => Promise<(Login | undefined)[]>,
): Promise<(Login | undefined)[]> {
  if (references.length > 0)
    return references.map((reference) => resolveLogin(context.io, context.target.name, reference, identity));
  if (identity !== undefined) throw new AppError('invalid', '--identity requires a list of machines');
  return listAll();
}

export async function loginsOfNodes(context: Context, nodes: readonly Node[]): Promise<(Login | undefined)[]> {
  return (await withLogins(context, nodes)).map(({ login }) => login);
}

export function nodeOf(host: Host, facts: Facts, nodes: readonly Node[]): Node {
  const isBroken = ({ description, status }: Node): boolean =>
    facts.agent === undefined &&
    facts.hasCertificate &&
    status.state !== 'READY' &&
    description.hostname === facts.hostname;
  const node = nodes.find(({ id }) => id === nodeIdOf(facts)) ?? nodes.find(isBroken);
  if (node !== undefined) return node;
  throw new AppError('failedPrecondition', `${host.name}: ${facts.agentError ?? 'not a node of this cluster'}`);
}
