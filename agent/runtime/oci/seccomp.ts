import { AppError } from '../../../proto/rpc/error.ts';
import type { OciSeccomp, OciSyscall } from './spec.ts';

/** A profile in Docker's JSON format: rules that apply only on some architectures or with some capabilities. */
export interface SeccompProfile {
  readonly defaultAction: string;
  readonly defaultErrnoRet?: number;
  readonly architectures?: readonly string[] | null;
  readonly archMap?: readonly { readonly architecture: string; readonly subArchitectures?: readonly string[] | null }[];
  readonly syscalls?: readonly ProfileRule[] | null;
}

interface ProfileRule {
  readonly name?: string;
  readonly names?: readonly string[] | null;
  readonly action: string;
  readonly errnoRet?: number;
  readonly args?: OciSyscall['args'] | null;
  readonly includes?: Condition;
  readonly excludes?: Condition;
}

interface Condition {
  readonly arches?: readonly string[] | null;
  readonly caps?: readonly string[] | null;
  readonly minKernel?: string;
}

export interface SeccompTarget {
  /** As Go names it: `amd64`, `arm64`. */
  readonly architecture: string;
  readonly capabilities: readonly string[];
  /** `major.minor` of the running kernel. */
  readonly kernel: string;
}

const libseccompNames: Readonly<Record<string, string>> = {
  amd64: 'SCMP_ARCH_X86_64',
  arm64: 'SCMP_ARCH_AARCH64',
};

/** Keeps the rules that hold for this host and container, and drops the conditions: the OCI format has none. */
export function resolveProfile(profile: SeccompProfile, target: SeccompTarget): OciSeccomp {
  const rules = (profile.syscalls ?? []).filter((rule) => applies(rule, target));
  return {
    defaultAction: profile.defaultAction,
    ...(profile.defaultErrnoRet === undefined ? {} : { defaultErrnoRet: profile.defaultErrnoRet }),
    architectures: architecturesOf(profile, target),
    syscalls: rules.map(toSyscall),
  };
}

function architecturesOf(profile: SeccompProfile, target: SeccompTarget): string[] {
  const own = libseccompNames[target.architecture];
  if (own === undefined)
    throw new AppError('unsupported', `no seccomp profile for architecture ${target.architecture}`);
  const listed = profile.architectures ?? [];
  if (listed.length > 0) return [...listed];
  const entry = profile.archMap?.find(({ architecture }) => architecture === own);
  return [own, ...(entry?.subArchitectures ?? [])];
}

function applies({ includes = {}, excludes = {} }: ProfileRule, target: SeccompTarget): boolean {
  const arches = includes.arches ?? [];
  if (arches.length > 0 && !arches.includes(target.architecture)) return false;
  if ((excludes.arches ?? []).includes(target.architecture)) return false;
  if (!(includes.caps ?? []).every((name) => target.capabilities.includes(name))) return false;
  if ((excludes.caps ?? []).some((name) => target.capabilities.includes(name))) return false;
  if (includes.minKernel !== undefined && older(target.kernel, includes.minKernel)) return false;
  return excludes.minKernel === undefined || older(target.kernel, excludes.minKernel);
}

function older(kernel: string, than: string): boolean {
  const [major = 0, minor = 0] = kernel.split('.').map(Number);
  const [wantedMajor = 0, wantedMinor = 0] = than.split('.').map(Number);
  return major < wantedMajor || (major === wantedMajor && minor < wantedMinor);
}

function toSyscall(rule: ProfileRule): OciSyscall {
  return {
    names: rule.names ?? (rule.name === undefined ? [] : [rule.name]),
    action: rule.action,
    ...(rule.errnoRet === undefined ? {} : { errnoRet: rule.errnoRet }),
    ...((rule.args ?? []).length === 0 ? {} : { args: rule.args ?? [] }),
  };
}

/** What makes mounts and namespaces: the distribution's profile leaves these open, Docker ties them to CAP_SYS_ADMIN. */
const administration =
  `clone3 fsconfig fsmount fsopen fspick mount mount_setattr move_mount open_tree pivot_root quotactl quotactl_fd
setdomainname sethostname setns syslog umount umount2 unshare`.split(/\s+/);

const permissionDenied = 1;
const noSuchCall = 38;
/** Every CLONE_NEW* flag. */
const cloneNamespaceFlags = 0x7e020000;

/**
 * Closes the calls by which a container without CAP_SYS_ADMIN could make namespaces of its own, and reach kernel code meant for
 * administrators. clone3 passes its flags in memory, out of the filter's sight: programs fall back to clone when told it is missing.
 */
export function withoutSysAdmin(seccomp: OciSeccomp): OciSeccomp {
  const closed = new Set([...administration, 'clone']);
  const rest = seccomp.syscalls
    .map((rule) => ({ ...rule, names: rule.names.filter((name) => !closed.has(name)) }))
    .filter(({ names }) => names.length > 0);
  return {
    ...seccomp,
    syscalls: [
      ...rest,
      {
        names: ['clone'],
        action: 'SCMP_ACT_ALLOW',
        args: [{ index: 0, value: cloneNamespaceFlags, valueTwo: 0, op: 'SCMP_CMP_MASKED_EQ' }],
      },
      { names: ['clone3'], action: 'SCMP_ACT_ERRNO', errnoRet: noSuchCall },
      {
        names: administration.filter((name) => name !== 'clone3'),
        action: 'SCMP_ACT_ERRNO',
        errnoRet: permissionDenied,
      },
    ],
  };
}
