import { Command } from 'commander';
import { isOfNodes } from '../../../proto/model/health/problem-scope.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { contactOf } from '../../../proto/model/health/quorum.ts';
import type { Node } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { isVm, type Resource, type VmResource } from '../../machine/drivers/driver.ts';
import { local } from '../../machine/drivers/local.ts';
import type { GroupFiles } from '../../machine/vms/group-files.ts';
import { destinationOf } from '../../machine/host.ts';
import { LoginStore } from '../../machine/logins.ts';
import { VmGroup } from '../../machine/vms/vm-group.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { nodeStates } from '../shared/nodes.ts';
import { noteListed } from '../shared/problems.ts';
import { selectedGroups, withPlaceFlags, type PlaceFlags } from './groups.ts';
import { listNodes } from './list-nodes.ts';

const fields = ['name', 'status', 'role', 'address', 'version', 'ssh', 'vm'] as const;
interface Row extends Record<(typeof fields)[number] | 'id', string> {
  /** A node's availability: `active`, `pause` or `drain`. */
  availability?: string;
  /** Whether the host answers. It is set only while the managers have no quorum. */
  contact?: 'answering' | 'no contact';
  /** This field and those below it are set only for cloud VMs. */
  driver?: string;
  region?: string;
  group?: string;
  size?: string;
  publicAddress?: string;
}

/** A VM in the machine list. Its `details` are added to the row of the VM's node, or to `machine` if the VM is not a node. */
interface VmRow {
  readonly machine: Row;
  readonly details: Partial<Row>;
}

const blank: Row = { id: '', name: '', status: '', role: '', address: '', version: '', ssh: '', vm: '' };
const columns: Listing<Row>['columns'] = [
  ...fields.map((field) => ({
    title: field.toUpperCase(),
    value: (row: Row) => (field === 'status' ? statusText(row) : row[field]),
  })),
  { title: 'ID', wide: true, value: ({ id }) => id },
];
/** Scripts compare `.Status`, so templates get it without the remark that the table adds. */
const templateFields = { Status: (row: Row) => row.status, Availability: (row: Row) => row.availability ?? '' };
const cloudColumns: Listing<Row>['columns'] = [
  { title: 'PUBLIC ADDRESS', value: (row) => row.publicAddress ?? '' },
  ...(['driver', 'region', 'group', 'size'] as const).map((field) => ({
    title: field.toUpperCase(),
    wide: true as const,
    value: (row: Row) => row[field] ?? '',
  })),
];

function statusText({ status: stored, availability, contact }: Row): string {
  const status = contact === undefined ? stored : { answering: 'Answering', 'no contact': 'No contact' }[contact];
  if (availability === 'drain') return `${status} (drained)`;
  return availability === 'pause' ? `${status} (paused)` : status;
}

export function listCommand(context: Context): Command {
  return withPlaceFlags(withListFlags(new Command('ls').alias('list')))
    .description("List the cluster's machines, and the cloud and local VMs")
    .action(async (flags: ListFlags & PlaceFlags) => {
      const logins = new LoginStore(context.io);
      const groups = await selectedGroups(context.io, flags);
      // List the VMs before the nodes, because listing the VMs updates the addresses through which the cluster is reached.
      const places = (flags.driver ?? local) === local ? [undefined, ...groups] : groups;
      const vms = (await Promise.all(places.map((files) => vmRows(context, files)))).flat();
      const { nodes, hasLeader } = await clusterRows(context, logins);
      const rows = flags.driver === undefined ? [...nodes] : [];
      for (const vm of vms) {
        const node =
          nodes.find(({ id }) => logins.get(id)?.endpoint.host === vm.machine.ssh) ??
          nodes.find(({ address }) => vm.details.group === undefined && address === vm.machine.address);
        const row = node === undefined ? { ...vm.machine, ...vm.details } : Object.assign(node, vm.details);
        if (!rows.includes(row)) rows.push(row);
      }
      rows.sort((a, b) => a.name.localeCompare(b.name));
      const shown = groups.length === 0 ? columns : [...columns, ...cloudColumns];
      await printList(context.io, { id: ({ name }) => name, columns: shown, fields: templateFields }, rows, flags);
      if (hasLeader && flags.driver === undefined && !flags.quiet) await noteListed(context, isOfNodes);
    });
}

/**
 * The rows for a group's VMs, or for the local VMs. If a cloud provider cannot be reached, this only warns, so that the other machines are
 * still listed.
 */
async function vmRows({ io }: Context, files: GroupFiles | undefined): Promise<VmRow[]> {
  const rowOfVm = (
    vm: Pick<VmResource, 'name' | 'publicAddress' | 'privateAddress' | 'size'>,
    state: string,
  ): VmRow => {
    const ssh = files === undefined ? vm.name : destinationOf(files.loginOf(vm.name));
    const machine = { ...blank, name: vm.name, address: vm.privateAddress, ssh };
    if (files === undefined) return { machine, details: { vm: state } };
    const { driver, region } = files.contents;
    const { size, publicAddress } = vm;
    return { machine, details: { vm: state, driver, region, group: files.name, size, publicAddress } };
  };
  try {
    const resources = await (await VmGroup.open(io, files)).resources();
    const vms = resources.filter(isVm);
    const isInUse = ({ owner }: Resource): boolean =>
      owner === undefined ? vms.length > 0 : vms.some(({ name }) => name === owner);
    for (const { kind, name, group, isBilled } of resources.filter((one) => !isInUse(one) && !one.keptBecause))
      note(io, `warning: ${kind} ${name} of group ${group} has no VM${isBilled ? ', and is still billed' : ''}`);
    const gone = Object.entries(files?.contents.vms ?? {}).filter(([name]) => !vms.some((vm) => vm.name === name));
    return [
      ...vms.map((vm) => rowOfVm(vm, vm.state)),
      ...gone.map(([name, vm]) => rowOfVm({ ...vm, name, size: '', publicAddress: '' }, 'not found')),
    ];
  } catch (error) {
    if (files === undefined || io.signal.aborted) throw error;
    note(io, `warning: cannot list the VMs of group ${files.name}: ${toAppError(error).message}`);
    return Object.entries(files.contents.vms).map(([name, vm]) => rowOfVm({ ...vm, name, size: '' }, 'unknown'));
  }
}

/** The rows of the cluster's nodes. Without a leader, this says why, and sets the exit code. */
async function clusterRows(context: Context, logins: LoginStore): Promise<{ nodes: Row[]; hasLeader: boolean }> {
  if (!context.hasManager) return { nodes: [], hasLeader: false };
  const saved = (): Row[] =>
    logins.inContext(context.target.name).map((login) => ({
      ...blank,
      id: login.nodeId,
      name: login.hostname,
      status: nodeStates.NODE_UNKNOWN,
      ssh: destinationOf(login),
    }));
  try {
    const { nodes, loss } = await listNodes(context);
    const rows = nodes.map((node) => rowOf(node, logins));
    if (loss === undefined) return { nodes: rows, hasLeader: true };
    note(context.io, `tsctl: ${loss.title}; see \`tsctl status\``);
    context.exitCode = 4;
    return { nodes: (rows.length > 0 ? rows : saved()).map((row) => withContact(row, loss)), hasLeader: false };
  } catch (error) {
    if (toAppError(error).code !== 'unavailable') throw error;
    note(context.io, `tsctl: ${toAppError(error).message}`);
    context.exitCode = 4;
    return { nodes: saved(), hasLeader: false };
  }
}

/** Only a leader can tell that a node is `Ready` or `Down`, so what `tsctl status` knows without one has a field of its own. */
function withContact(row: Row, loss: OpenProblem): Row {
  const contact = contactOf(loss, { id: row.id, isManager: row.role === 'manager' });
  return { ...row, status: nodeStates.NODE_UNKNOWN, ...(contact && { contact }) };
}

function rowOf({ id, description, status, spec }: Node, logins: LoginStore): Row {
  const login = logins.get(id);
  return {
    id,
    name: description.hostname,
    status: nodeStates[status.state],
    availability: spec.availability.toLowerCase(),
    role: spec.role.toLowerCase(),
    address: status.address,
    version: description.version,
    ssh: login === undefined ? '' : destinationOf(login),
    vm: '',
  };
}
