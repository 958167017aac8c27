import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import type { Io } from '../base/io.ts';
import { formatEndpoint, parseSshEndpoint } from '../client/endpoint.ts';
import { knownGroups, type GroupFiles } from './vms/group-files.ts';
import type { Login } from './host.ts';
import { LoginStore } from './logins.ts';
import { listVms, Vm } from './vms/vm.ts';

export interface NamedVm {
  readonly name: string;
  /** The files of a cloud VM's group. Undefined for a local VM. */
  readonly files: GroupFiles | undefined;
}

/** The VMs that this computer knows as `NAME` or `NAME.GROUP`. */
export function vmsNamed(io: Io, reference: string): NamedVm[] {
  const vms = [
    ...listVms(io).map(({ name }) => ({ name, files: undefined })),
    ...knownGroups(io).flatMap((files) => Object.keys(files.contents.vms).map((name) => ({ name, files }))),
  ];
  // A local VM matches only its plain name, so that NAME.local remains a multicast DNS name.
  return vms.filter(({ name, files }) => name === reference || (files && `${name}.${files.name}` === reference));
}

export function ambiguity(reference: string, vms: readonly NamedVm[]): AppError {
  const choices = vms.map(({ name, files }) => (files === undefined ? `a local VM` : `${name}.${files.name}`));
  return new AppError('invalid', `${reference} could be ${choices.join(' or ')}; give the full name of a cloud VM`);
}

/** The private address of a cloud VM. The VM's firewall lets other nodes reach it only at that address. */
export function privateAddressOf(io: Io, { endpoint: { host } }: Login): string | undefined {
  const vm = vmsNamed(io, host).find(({ name }) => name !== host);
  return vm?.files?.vm(vm.name)?.privateAddress || undefined;
}

/** The login for a destination on the command line. A local VM takes precedence, then a cloud VM, then a host of the same name. */
export function parseLogin(io: Io, destination: string, identity?: string): Login {
  const given = parseSshEndpoint(destination);
  const vms = vmsNamed(io, given.host);
  const [vm] = vms;
  if (vms.length > 1 && vm?.files !== undefined) throw ambiguity(given.host, vms);
  const login = vm && (vm.files?.loginOf(vm.name) ?? new Vm(io, vm.name).login);
  const endpoint = { ...given, host: login?.endpoint.host ?? given.host };
  const sshOptions = login?.sshOptions ?? [];
  if (identity === undefined) return { endpoint, sshOptions };
  const key = resolve(io.cwd, identity);
  if (!existsSync(key)) throw new AppError('invalid', `--identity: no such file: ${identity}`);
  return { endpoint, sshOptions: [...sshOptions, '-i', key] };
}

/** A machine's hostname in the context, or else an SSH destination. */
export function resolveLogin(io: Io, context: string | undefined, reference: string, identity?: string): Login {
  const given = formatEndpoint(parseSshEndpoint(reference));
  const matches = new LoginStore(io)
    .inContext(context, { withAbsent: true })
    .filter(({ hostname, endpoint }) => hostname === reference || formatEndpoint(endpoint) === given);
  const saved = matches.find(({ isAbsent }) => isAbsent !== true) ?? matches[0];
  if (saved !== undefined && identity === undefined) return saved;
  return parseLogin(io, saved === undefined ? given : formatEndpoint(saved.endpoint), identity);
}
