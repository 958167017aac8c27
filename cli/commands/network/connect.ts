import { Command } from 'commander';
import type { Context } from '../../context.ts';
import { requireInterfaceNames } from '../../legacy/agents.ts';
import { pairsOf } from '../../values/pairs.ts';
import { repeated } from '../shared/repeated-option.ts';
import { parseCount } from '../../values/quantity.ts';
import { take } from '../shared/flags.ts';
import { withUnsupported } from '../shared/unsupported.ts';

interface ConnectFlags {
  readonly alias?: string[];
  readonly link?: string[];
  readonly gwPriority?: string;
  readonly ip?: string;
  readonly ip6?: string;
  readonly driverOpt?: string[];
}

/** Connects a container to a network of its host, or to an attachable overlay. */
export function connectCommand(context: Context): Command {
  return withUnsupported(new Command('connect'), ['--link-local-ip <address>', 'use --ip or --ip6'])
    .description('Connect a container to a network')
    .argument('<network>')
    .argument('<container>')
    .addOption(repeated('--alias <name>', 'add a DNS alias on the network'))
    .addOption(repeated('--link <container:alias>', 'resolve another container under an alias'))
    .option('--gw-priority <number>', 'the network with the highest priority provides the default route')
    .option('--ip <address>', 'IPv4 address')
    .option('--ip6 <address>', 'IPv6 address')
    .addOption(repeated('--driver-opt <key=value>', 'set a driver option'))
    .action(
      async (network: string, container: string, { alias, ip, ip6, driverOpt, link, gwPriority }: ConnectFlags) => {
        const settings = {
          Aliases: alias?.flatMap((names) => names.split(',')),
          Links: link,
          GwPriority:
            gwPriority === undefined ? undefined : take('--gw-priority', parseCount(gwPriority, { min: -(2 ** 31) })),
          IPAMConfig: { IPv4Address: ip, IPv6Address: ip6 },
          DriverOpts: pairsOf(driverOpt),
        };
        const body = { Container: container, EndpointConfig: settings };
        const engine = await context.engine();
        await requireInterfaceNames(engine, [settings]);
        await engine.json('POST', `/networks/${network}/connect`, { body });
      },
    );
}

export function disconnectCommand(context: Context): Command {
  return new Command('disconnect')
    .description('Disconnect a container from a network')
    .argument('<network>')
    .argument('<container>')
    .option('-f, --force', 'force the disconnection')
    .action(async (network: string, container: string, { force = false }: { force?: boolean }) => {
      const body = { Container: container, Force: force };
      await (await context.engine()).json('POST', `/networks/${network}/disconnect`, { body });
    });
}
