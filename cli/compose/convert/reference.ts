import { unsupportedKeys } from './support.ts';

const sameNode = '`service:x` runs the task on the node of x. `container:x` is refused unless x is in this project';
const gpus = 'requested through CDI, on a node that has them. Tested with CDI specifications, not with a GPU';
const mac = 'applied on macvlan networks; warned on overlay networks';

/** The build converter reports these itself. */
const buildSecretOption = /^services\.\*\.build\.secrets\.(uid|gid|mode)$/;

function supportOf(key: string): { readonly status: string; readonly note: string } {
  if (buildSecretOption.test(key)) return { status: 'warned', note: 'set it on `RUN --mount=type=secret` instead' };
  const accepted = acceptedKeys[key];
  if (accepted !== undefined) return { status: 'accepted', note: accepted };
  return unsupportedKeys[key] ?? { status: 'honoured', note: notes[key] ?? '' };
}

const anyGpu = "`tpu` is refused; a device's CDI specification decides what it can do";

/** Keys that change nothing, because they only describe the file or ask for what happens anyway. */
const acceptedKeys: Readonly<Record<string, string>> = {
  'networks.*.enable_ipv4': 'networks always have IPv4; `false` is warned',
  'networks.*.ipam.driver': 'anything but `default` is refused',
  'services.*.build.entitlements': '`RUN --security=insecure` and `RUN --network=host` are always permitted',
  'services.*.deploy.resources.reservations.devices.capabilities': anyGpu,
  'services.*.gpus.capabilities': anyGpu,
  'services.*.ports.name': 'describes the port',
  version: 'obsolete; any value is accepted',
  'volumes.*.driver': 'only `local` exists; with any other driver the task fails',
};

const realtime =
  'needs cgroup v1 and a real-time budget in the parent cgroup. Without a budget the task fails, which is all that the test then sees';
const weights = 'ignored on a kernel without I/O weights, where the test sees only that the task runs';
const reservation = 'reserved when placing tasks. Also a soft limit, which recent kernels ignore on cgroup v1';
const metadata = 'metadata, as in Compose; tested with `ls --filter`';

/** Honoured keys whose meaning in a cluster needs a remark, or that do not accept every value. */
const notes: Readonly<Record<string, string>> = {
  'networks.*.attachable': 'standalone containers can join unless it is `false`',
  ...Object.fromEntries(
    [
      'configs.*',
      'networks.*',
      'secrets.*',
      'volumes.*',
      'services.*',
      'services.*.build',
      'services.*.deploy',
      'services.*.volumes.volume',
    ].map((parent) => [`${parent}.labels`, metadata]),
  ),
  'services.*.blkio_config.weight': weights,
  'services.*.blkio_config.weight_device': weights,
  'services.*.cpu_rt_period': realtime,
  'services.*.cpu_rt_runtime': realtime,
  'services.*.expose': 'shown by `container ls`; it does not restrict which ports other containers reach',
  'services.*.deploy.resources.reservations.memory': reservation,
  'services.*.mem_reservation': reservation,
  'services.*.mem_swappiness': 'cgroup v1 only',
  'services.*.oom_kill_disable': 'cgroup v1 only',
  'networks.*.driver': '`bridge` creates an overlay. Drivers other than bridge, overlay and macvlan are refused',
  'networks.*.driver_opts': 'bridge and unknown options are warned. `encrypted` encrypts the network with WireGuard',
  'networks.*.ipam.config.aux_addresses': 'addresses are allocated from the largest block that excludes these',
  'services.*.build.platforms': 'one platform is built; listing several is warned',
  'services.*.command': "`[]` drops the image's command",
  'services.*.container_name': 'a DNS name of the service. Containers keep their task names',
  'services.*.depends_on': 'orders deploys and `stack start`, but not restarts after a failure',
  'services.*.deploy.resources.reservations.devices': gpus,
  'services.*.entrypoint': '`[]` or `""` drops the entrypoint of the image',
  'services.*.gpus': gpus,
  'services.*.hostname': 'also a DNS name of the service',
  'services.*.ipc': sameNode,
  'services.*.mac_address': mac,
  'services.*.network_mode': sameNode,
  'services.*.networks.*.ipv4_address': 'needs a single replica and stop-first updates',
  'services.*.networks.*.mac_address': mac,
  'services.*.pid': sameNode,
  'services.*.platform': 'also limits the service to nodes of that architecture. Anything but Linux is refused',
  'services.*.ports': 'published on every node. Warned on host, none and macvlan networks. SCTP is refused',
  'services.*.pre_start': 'runs before every task. With several replicas, refused unless `per_replica` is true',
  'services.*.pre_stop': 'each hook may run for `stop_grace_period`',
  'services.*.restart': 'defaults to `always`, as in Swarm',
  'services.*.runtime': '`nvidia` requests GPUs, `runc` and `crun` are warned, and others are refused',
  'services.*.security_opt': 'SELinux `label` options are warned',
  'services.*.use_api_socket': 'mounts the Docker socket, without registry credentials',
  'services.*.volumes': 'the options `z`, `Z`, `cached`, `delegated` and `consistent` are warned',
  'services.*.volumes.bind.recursive': '`writable` and `readonly` are warned',
  'services.*.volumes.type': '`npipe` and `cluster` are refused',
  'services.*.volumes_from': 'runs the task on the node of the other service',
};

const introduction = `<!-- Generated by \`npm run docs\`. Do not edit. -->

# Compose keys

How \`tsctl stack deploy\` treats each key of the Compose specification. [Compose on a cluster](../compose.md) explains the behaviour.

- **honoured**: means what it means in Compose, subject to the note. A test deploys it and sees the effect.
- **accepted**: changes nothing, because it only describes the file or asks for what happens anyway.
- **warned**: has no effect. The file deploys with one warning.
- **refused**: ignoring it would give a wrong result. The file does not deploy.

A key that is not listed has the status of its parent. \`*\` stands for a name that you choose.
`;

/** Keys with the same status and note share a row. A nested key that adds nothing to its parent's row is left out. */
function renderSection(title: string, keys: readonly string[]): string {
  const isImplied = (key: string): boolean => {
    const parent = key.replace(/(\.\*)?\.[^.]+$/, '');
    const { status, note } = supportOf(key);
    return parent !== key && keys.includes(parent) && note === '' && status === supportOf(parent).status;
  };
  const groups = Map.groupBy(
    keys.filter((key) => !isImplied(key)),
    (key) => `${supportOf(key).status} | ${supportOf(key).note}`,
  );
  const rows = [...groups].map(([support, group]) => {
    const names = group.map((key) => `\`${key.replace(`${title}.*.`, '')}\``);
    return `| ${names.join(', ')} | ${support} |\n`;
  });
  return `\n## ${title}\n\n| Keys | Status | Note |\n|---|---|---|\n${rows.join('')}`;
}

/** Renders the reference page for the given schema keys. Throws if a key would be called honoured that is not among `provenKeys`. */
export function renderReference(schemaKeys: readonly string[], provenKeys: ReadonlySet<string>): string {
  const unsupported = Object.keys(unsupportedKeys);
  const unknown = [...unsupported, ...Object.keys({ ...notes, ...acceptedKeys })].filter(
    (key) => !schemaKeys.includes(key),
  );
  if (unknown.length > 0) throw new Error(`not in the Compose schema: ${unknown.join(', ')}`);
  const listed = schemaKeys.filter((key) => !unsupported.some((other) => key.startsWith(`${other}.`)));
  const unproven = listed.filter((key) => supportOf(key).status === 'honoured' && !provenKeys.has(key));
  if (unproven.length > 0)
    throw new Error(`no check in test/e2e/compose-keys proves these keys: ${unproven.join(', ')}`);
  const sections = Map.groupBy(listed, (key) => /^(\w+)\.\*\./.exec(key)?.[1] ?? 'Top level');
  const titles = [...new Set(['Top level', 'services', ...sections.keys()])];
  return introduction + titles.map((title) => renderSection(title, sections.get(title) ?? [])).join('');
}
