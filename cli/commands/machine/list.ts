import { Command } from 'commander';
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { destinationOf } from '../../machine/host.ts';
import { LoginStore } from '../../machine/logins.ts';
import { vmAddress } from '../../machine/vm-config.ts';
import { listVms } from '../../machine/vm.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { nodeStates } from '../shared/nodes.ts';

const fields = ['name', 'status', 'role', 'address', 'version', 'ssh', 'vm'] as const;
type Row = Record<(typeof fields)[number] | 'id', string>;

const blank: Row = { id: '', name: '', status: '', role: '', address: '', version: '', ssh: '', vm: '' };
const listing: Listing<Row> = {
  id: ({ name }) => name,
  columns: [
    ...fields.map((field) => ({ title: field.toUpperCase(), value: (row: Row) => row[field] })),
    { title: 'ID', wide: true, value: ({ id }) => id },
  ],
};

export function listCommand(context: Context): Command {
  return withListFlags(new Command('ls').alias('list'))
    .description("List the cluster's machines and the local VMs")
    .action(async (flags: ListFlags) => {
      const logins = new LoginStore(context.io);
      const rows = await clusterRows(context, logins);
      for (const vm of listVms(context.io)) {
        const state = (await vm.isRunning()) ? 'running' : 'stopped';
        const row =
          rows.find(({ id }) => logins.get(id)?.endpoint.host === vm.name) ??
          rows.find(({ address }) => address === vmAddress(vm.spec));
        if (row === undefined)
          rows.push({ ...blank, name: vm.name, address: vmAddress(vm.spec), ssh: vm.name, vm: state });
        else row.vm = state;
      }
      rows.sort((a, b) => a.name.localeCompare(b.name));
      await printList(context.io, listing, rows, flags);
    });
}

async function clusterRows(context: Context, logins: LoginStore): Promise<Row[]> {
  if (!context.hasManager) return [];
  try {
    return (await (await context.control()).list('NODE')).map((node) => rowOf(node, logins));
  } catch (error) {
    if (toAppError(error).code !== 'unavailable') throw error;
    note(context.io, `tsctl: ${toAppError(error).message}`);
    context.exitCode = 4;
    return logins.inContext(context.target.name).map((login) => ({
      ...blank,
      id: login.nodeId,
      name: login.hostname,
      status: 'Unknown',
      ssh: destinationOf(login),
    }));
  }
}

function rowOf({ id, description, status, spec }: Node, logins: LoginStore): Row {
  const login = logins.get(id);
  return {
    id,
    name: description.hostname,
    status: nodeStates[status.state],
    role: spec.role.toLowerCase(),
    address: status.address,
    version: description.version,
    ssh: login === undefined ? '' : destinationOf(login),
    vm: '',
  };
}
