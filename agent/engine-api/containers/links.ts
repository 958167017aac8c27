import { AppError } from '../../../proto/rpc/error.ts';
import type { Container } from '../../runtime/index.ts';
import type { ApiContext } from '../context.ts';
import { parseLink } from '../mapping/network.ts';

/** What a container learns of one that it is linked to. */
export interface Link {
  /** `name:address` */
  readonly hosts: readonly string[];
  readonly env: readonly string[];
}

/**
 * `--link name[:alias]`. The address is the present one: on user-defined networks names follow their containers, links do not.
 */
export function linkTo(context: ApiContext, text: string, ownName: string): Link {
  const { name, alias } = parseLink(text);
  const container = context.runtime.find(name);
  // Not "notFound": clients would take that for a missing image.
  if (container === undefined) {
    throw new AppError('invalid', `could not get container for ${name}: No such container: ${name}`);
  }
  const address = addressOf(context, container);
  if (address === '') throw new AppError('invalid', `Cannot link to a non running container: /${container.name}`);
  const names = new Set([alias, container.name, container.id.slice(0, 12)]);
  return {
    hosts: [...names].map((one) => `${one}:${address}`),
    env: variables(container, { alias, address, ownName }),
  };
}

/** A request made from inspect's output holds the link's old variables, whose addresses would override the present ones. */
export function withoutCopiedVariables(env: readonly string[], link: Link): readonly string[] {
  const nameOf = (entry: string): string => entry.split('=', 1)[0] ?? '';
  const names = new Set(link.env.map(nameOf));
  const isCopy = env.some((entry) => /^[^=]+_NAME=\/[^/]+\/[^/]+$/.test(entry) && names.has(nameOf(entry)));
  return isCopy ? env.filter((entry) => !names.has(nameOf(entry))) : env;
}

/** One that shares the network of another has that one's address. */
function addressOf(context: ApiContext, { endpoints, config }: Container): string {
  const owner = endpoints.length === 0 ? context.runtime.find(config.network?.joins ?? '') : undefined;
  return owner === undefined ? (endpoints[0]?.ipv4.split('/')[0] ?? '') : addressOf(context, owner);
}

const excludedVariables = new Set(['HOME', 'PATH']);

/** The variables by which programs found each other before there were names (Docker's "legacy container links"). */
function variables(
  { config }: Container,
  { alias, address, ownName }: { readonly alias: string; readonly address: string; readonly ownName: string },
): string[] {
  const prefix = alias.toUpperCase().replaceAll('-', '_');
  const ports = (config.network?.exposedPorts ?? [])
    .map((text) => {
      const [port = '', protocol = 'tcp'] = text.split('/');
      return { port, protocol, url: `${protocol}://${address}:${port}` };
    })
    .toSorted((left, right) => Number(left.port) - Number(right.port));
  const each = ports.flatMap(({ port, protocol, url }) => {
    const own = `${prefix}_PORT_${port}_${protocol.toUpperCase()}`;
    return [`${own}=${url}`, `${own}_ADDR=${address}`, `${own}_PORT=${port}`, `${own}_PROTO=${protocol}`];
  });
  const inherited = (config.env ?? []).filter((entry) => !excludedVariables.has(entry.split('=', 1)[0] ?? ''));
  return [
    ...ports.slice(0, 1).map(({ url }) => `${prefix}_PORT=${url}`),
    ...each,
    `${prefix}_NAME=/${ownName}/${alias}`,
    ...inherited.map((entry) => `${prefix}_ENV_${entry}`),
  ];
}
