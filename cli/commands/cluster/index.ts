import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { Argument, Command, Option } from 'commander';
import { reportAction } from '../../client/report-action.ts';
import type { Context } from '../../context.ts';
import { note, print, printMessage } from '../../base/io.ts';
import { recoverCommand, restoreCommand, snapshotCommand } from './backup.ts';
import { fetchUnlockKey, rotateDataKeyCommand, unlockCommand, unlockInstructions, unlockKeyCommand } from './lock.ts';
import { dockerObject, inspectObjectCommand } from '../shared/inspect-object.ts';
import { repeated } from '../shared/repeated-option.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { parseCount } from '../../values/quantity.ts';
import { caCommand } from './ca.ts';
import { notifyCommand } from './notify.ts';
import { applySettings, updateCommand, withSettingFlags } from './settings.ts';
import { take } from '../shared/flags.ts';

const managerPort = 2377;
const reconnected = 'This node has reached its cluster again. It keeps its ID and role.';

interface AddressFlags {
  readonly advertiseAddr?: string;
  readonly listenAddr?: string;
  readonly dataPathAddr?: string;
  readonly availability?: string;
}

interface InitFlags extends AddressFlags {
  readonly defaultAddrPool?: string[];
  readonly defaultAddrPoolMaskLength: string;
  readonly dataPathPort?: string;
  readonly forceNewCluster?: boolean;
}

export function clusterCommand(context: Context): Command {
  return new Command('cluster')
    .alias('swarm')
    .description('Create, join and manage a cluster')
    .addCommand(initCommand(context))
    .addCommand(joinCommand(context))
    .addCommand(moveCommand(context))
    .addCommand(reconnectCommand(context))
    .addCommand(leaveCommand(context))
    .addCommand(tokenCommand(context))
    .addCommand(infoCommand(context))
    .addCommand(updateCommand(context))
    .addCommand(notifyCommand(context))
    .addCommand(caCommand(context))
    .addCommand(unlockCommand(context))
    .addCommand(unlockKeyCommand(context))
    .addCommand(rotateDataKeyCommand(context))
    .addCommand(recoverCommand(context))
    .addCommand(snapshotCommand(context))
    .addCommand(restoreCommand(context));
}

function withAddressFlags(command: Command): Command {
  return command
    .option('--advertise-addr <address>', 'address to advertise to other nodes')
    .option('--listen-addr <address>', `address on which the manager listens (default: 0.0.0.0:${managerPort})`)
    .option('--data-path-addr <address>', 'address for overlay network traffic')
    .addOption(
      new Option('--availability <state>', 'whether this node accepts tasks')
        .choices(['active', 'pause', 'drain'])
        .default('active'),
    );
}

function addressesOf(flags: AddressFlags): Record<string, string | undefined> {
  return {
    ListenAddr: flags.listenAddr ?? '',
    AdvertiseAddr: flags.advertiseAddr ?? '',
    DataPathAddr: flags.dataPathAddr ?? '',
    Availability: flags.availability,
  };
}

function initCommand(context: Context): Command {
  return withSettingFlags(withAddressFlags(new Command('init')))
    .description('Create a cluster with this host as its first manager')
    .addOption(repeated('--default-addr-pool <cidr>', 'address pool for overlay network subnets'))
    .option('--default-addr-pool-mask-length <bits>', 'prefix length of subnets allocated from the pool', '24')
    .option('--data-path-port <port>', 'UDP port for overlay (VXLAN) traffic (default: 4789)')
    .addOption(
      new Option(
        '--force-new-cluster',
        'recover from lost quorum with this node as the only manager; combines only with address flags',
      ).conflicts(['availability', 'defaultAddrPool', 'defaultAddrPoolMaskLength', 'dataPathPort']),
    )
    .action(async (flags: InitFlags, self: Command) => {
      const spec = applySettings(self);
      if (flags.forceNewCluster && Object.keys(spec).length > 0) {
        throw new AppError(
          'invalid',
          '--force-new-cluster keeps the settings; change them with `tsctl cluster update`',
        );
      }
      const engine = await context.engine();
      const id = await engine.json('POST', '/swarm/init', {
        body: {
          ...addressesOf(flags),
          DefaultAddrPool: (flags.defaultAddrPool ?? []).flatMap((pools) => pools.split(',')),
          Spec: spec,
          DataPathPort: take('--data-path-port', parseCount(flags.dataPathPort ?? '0', { max: 65_535 })),
          SubnetSize: take(
            '--default-addr-pool-mask-length',
            parseCount(flags.defaultAddrPoolMaskLength, { max: 128 }),
          ),
          ForceNewCluster: flags.forceNewCluster ?? false,
        },
      });
      print(context.io, String(id));
      note(context.io, `\n${context.isRemote ? 'The remote host' : `This host (${hostname()})`} is now a manager.`);
      // If the join command cannot be fetched, print a hint instead of failing, because the cluster has been created.
      const line = await joinLine(context, 'worker').catch(
        () => 'tsctl cluster token    # run on this host to print the join command',
      );
      note(context.io, `To add a worker, run this command on it:\n\n    ${line}\n`);
      note(context.io, 'To add a manager, use the command that `tsctl cluster token manager` prints.');
      if (spec.EncryptionConfig?.AutoLockManagers)
        printMessage(context.io, `\n${unlockInstructions(await fetchUnlockKey(engine))}`);
    });
}

function joinCommand(context: Context): Command {
  return withAddressFlags(new Command('join'))
    .description('Join this host to a cluster')
    .argument('<manager...>', 'manager addresses, such as 10.0.0.1:2377')
    .requiredOption('--token <token>', 'join token from `tsctl cluster token`, or - to read it from standard input')
    .action(async (managers: string[], flags: AddressFlags & { token: string }) => {
      const engine = await context.engine();
      const addresses = managers.map((address) => (/:\d+$/.test(address) ? address : `${address}:${managerPort}`));
      const token = flags.token === '-' ? (await text(context.io.stdin)).trim() : flags.token;
      const response = await engine.json<{ Reconnected?: boolean } | undefined>('POST', '/swarm/join', {
        body: { ...addressesOf(flags), RemoteAddrs: addresses, JoinToken: token },
      });
      printMessage(context.io, response?.Reconnected === true ? reconnected : 'This host has joined the cluster.');
    });
}

function moveCommand(context: Context): Command {
  return new Command('move')
    .description("Change this node's address without stopping its containers")
    .argument('<address>', 'new address to advertise, or the interface that has it')
    .option('--data-path-addr <address>', 'address for overlay network traffic (default: the advertised address)')
    .action(async (address: string, { dataPathAddr = '' }: { dataPathAddr?: string }) => {
      const body = { AdvertiseAddr: address, DataPathAddr: dataPathAddr };
      const engine = await context.engine();
      // Print the address that the agent chose, because the argument may be an interface with several addresses.
      const chosen = await engine.json<{ AdvertiseAddr: string }>('POST', '/tallship/address', { body });
      print(context.io, `This host's address is now ${chosen.AdvertiseAddr}.`);
    });
}

function reconnectCommand(context: Context): Command {
  return new Command('reconnect')
    .description('Point this node at a manager whose address has changed, or whose state it is to follow')
    .argument('<manager...>', 'current manager addresses, such as 10.0.0.1:2377')
    .option('--take-over', 'on a host that was refused as a copy, replace the original, which must be down')
    .action(async (managers: string[], { takeOver }: { takeOver?: boolean }) => {
      const body = { RemoteAddrs: managers, TakeOver: takeOver };
      await (await context.engine()).json('POST', '/tallship/reconnect', { body });
      printMessage(context.io, reconnected);
    });
}

function leaveCommand(context: Context): Command {
  return new Command('leave')
    .description("Leave the cluster; this node's tasks are rescheduled")
    .option('-f, --force', 'leave even as a manager, at the risk of losing quorum')
    .action(async ({ force = false }: { force?: boolean }) => {
      const engine = await context.engine();
      const left = await engine.json<{ Warnings: string[] } | undefined>('POST', '/swarm/leave', { query: { force } });
      for (const warning of left?.Warnings ?? []) note(context.io, `warning: ${warning}`);
      print(context.io, 'This host has left the cluster.');
    });
}

type Role = 'worker' | 'manager';

function tokenCommand(context: Context): Command {
  return new Command('token')
    .alias('join-token')
    .description('Print the command that joins a host to the cluster')
    .addArgument(new Argument('[role]').choices(['worker', 'manager']).default('worker'))
    .option('--rotate', 'generate a new token and invalidate the old one')
    .option('-q, --quiet', 'print only the token')
    .action(async (role: Role, { rotate = false, quiet = false }: { rotate?: boolean; quiet?: boolean }) => {
      const control = await context.control();
      if (rotate) await control.api.rotateToken({ role: role === 'worker' ? 'WORKER' : 'MANAGER' });
      print(context.io, quiet ? await tokenOf(context, role) : await joinLine(context, role));
    });
}

async function tokenOf(context: Context, role: Role): Promise<string> {
  const [cluster] = await (await context.control()).list('CLUSTER');
  const token = (role === 'worker' ? cluster?.workerToken : cluster?.managerToken) ?? '';
  // Report this read to the audit log. A manager cannot detect it, because every read of the cluster object returns the tokens.
  await reportAction(context, { action: `get ${role} token` });
  if (token !== '' || context.target.credential === undefined) return token;
  throw new AppError('forbidden', 'permission denied: a read-only credential cannot read join tokens');
}

async function joinLine(context: Context, role: Role): Promise<string> {
  const nodes = await (await context.control()).list('NODE');
  const managers = nodes.flatMap(({ manager }) => (manager === undefined ? [] : [manager]));
  const address = managers.toSorted((a, b) => Number(b.leader) - Number(a.leader))[0]?.address;
  return `tsctl cluster join --token ${await tokenOf(context, role)} ${address ?? `ADDRESS:${managerPort}`}`;
}

function infoCommand(context: Context): Command {
  return inspectObjectCommand(context, {
    name: 'info',
    description: 'Show the cluster and its settings',
    load: async () => {
      const [cluster] = await (await context.control()).list('CLUSTER');
      if (cluster === undefined) throw new AppError('unavailable', 'the cluster is not initialized yet');
      // Leave out the join tokens and the root key. A token lets anyone join the cluster, so only `cluster token` shows it.
      const { workerToken: _worker, managerToken: _manager, rootKey: _key, timelines: _timelines, ...shown } = cluster;
      return shown;
    },
    docker: async () => {
      const { JoinTokens: _tokens, ...shown } = await dockerObject(context, '/swarm');
      return shown;
    },
  });
}
