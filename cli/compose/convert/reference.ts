import { unsupportedKeys } from './support.ts';

const sameNode =
  'With `service:NAME`, the task runs on the same node as that service. `container:NAME` is refused unless the container belongs to this project.';
const gpus =
  'The task runs on a node that offers the devices through the Container Device Interface (CDI). This has not been tested with a real GPU.';
const mac = 'The MAC address is set on macvlan networks. On overlay networks, it is ignored with a warning.';

/**
 * Matches the owner and mode options of a build secret. They are not in `unsupportedKeys`, because the build converter warns about them
 * itself.
 */
const buildSecretOption = /^services\.\*\.build\.secrets\.(uid|gid|mode)$/;

function supportOf(key: string): { readonly status: string; readonly note: string } {
  if (buildSecretOption.test(key))
    return { status: 'warned', note: "Set a build secret's owner and mode on `RUN --mount=type=secret` instead." };
  const accepted = acceptedKeys[key];
  if (accepted !== undefined) return { status: 'accepted', note: accepted };
  const unsupported = unsupportedKeys[key];
  if (unsupported === undefined) return { status: 'honoured', note: notes[key] ?? '' };
  const result = unsupported.status === 'warned' ? 'has no effect' : 'is refused';
  return { ...unsupported, note: `The key ${result}: ${unsupported.note}. ${notes[key] ?? ''}`.trimEnd() };
}

const anyGpu =
  "The device's CDI specification on the node decides what the device can do. The capability `tpu` is refused.";

/** The Compose keys that are accepted but change nothing, because they only describe the file or ask for what happens anyway. */
const acceptedKeys: Readonly<Record<string, string>> = {
  'networks.*.enable_ipv4': 'Networks always have IPv4, so the value `false` causes a warning.',
  'networks.*.ipam.driver': 'Any address driver other than `default` is refused.',
  'services.*.build.entitlements':
    'The builder permits `RUN --security=insecure` and `RUN --network=host` without an entitlement.',
  'services.*.deploy.resources.reservations.devices.capabilities': anyGpu,
  'services.*.gpus.capabilities': anyGpu,
  'services.*.ports.name': "A port's name is only a description.",
  version: 'The `version` key is obsolete, and may have any value.',
  'volumes.*.driver':
    'The only volume driver is `local`. A deploy refuses any other, although `tsctl stack config` accepts it.',
};

const realtime =
  'Real-time scheduling needs cgroup v1 and a real-time budget in the parent cgroup, or else the task fails.';
const weights = 'A kernel without I/O weights ignores the weight.';
const reservation =
  'A task is placed only on a node that has this much unreserved memory. The value is also a soft limit, which needs the memory cgroup controller, and which recent kernels ignore on cgroup v1.';
const plainMetadata = 'Labels are metadata by which you can filter lists.';
const metadata = `${plainMetadata} [Labels that begin with \`tallship.\`](labels.md) also change behaviour.`;

/**
 * Remarks for the reference page on supported Compose keys that mean something different in a cluster, or that do not accept every value.
 * For an unsupported key, the remark follows the text of its warning or error.
 */
const notes: Readonly<Record<string, string>> = {
  'networks.*.attachable': 'Standalone containers can join the network unless `attachable` is `false`.',
  ...Object.fromEntries(
    ['networks.*', 'volumes.*', 'services.*', 'services.*.build', 'services.*.deploy', 'services.*.volumes.volume'].map(
      (parent) => [`${parent}.labels`, metadata],
    ),
  ),
  'configs.*.labels': plainMetadata,
  'secrets.*.labels': plainMetadata,
  'secrets.*.driver': 'To get the value from a program, use [`x-command`](secrets-and-configs.md#commands).',
  'services.*.blkio_config.weight': weights,
  'services.*.blkio_config.weight_device': weights,
  'services.*.cpu_rt_period': realtime,
  'services.*.cpu_rt_runtime': realtime,
  'services.*.expose':
    '`tsctl container ls` shows the exposed ports. Other containers can reach ports that are not exposed too.',
  'services.*.deploy.resources.reservations.memory': reservation,
  'services.*.mem_reservation': reservation,
  'services.*.mem_swappiness': 'These memory settings work only on hosts with cgroup v1.',
  'services.*.oom_kill_disable': 'These memory settings work only on hosts with cgroup v1.',
  'networks.*.driver':
    'The driver `bridge` creates an overlay network, which spans all nodes. Drivers other than `bridge`, `overlay` and `macvlan` are refused.',
  'networks.*.driver_opts':
    'The option `encrypted` encrypts the network with WireGuard, and `layout` chooses its [interfaces](networking.md#interfaces). Options for bridges and unknown options are ignored with a warning.',
  'networks.*.ipam.config.aux_addresses':
    'Containers get their addresses from the largest block of the subnet that contains none of the auxiliary addresses.',
  'services.*.build.platforms': 'Only one platform is built, so a list of several causes a warning.',
  'services.*.build.privileged': 'For a step that needs privileges, use `RUN --security=insecure`.',
  'services.*.command': "An empty list, `[]`, removes the image's default command.",
  'services.*.container_name':
    'Other services can connect to the service by its `container_name`, but its containers are named after their tasks.',
  'services.*.depends_on':
    'Dependencies set the order of a deploy and of `tsctl stack start`, but not of restarts after a failure, except those of a [sidecar](stack-services.md#sidecars) that shares a namespace.',
  'services.*.deploy.resources.reservations.devices': gpus,
  'services.*.entrypoint': "An empty list or an empty string removes the image's entrypoint.",
  'services.*.gpus': gpus,
  'services.*.healthcheck': 'The check also decides [whether a task gets traffic or is replaced](health-checks.md).',
  'services.*.hostname': 'Other services can also connect to the service by its `hostname`.',
  'services.*.ipc': sameNode,
  'services.*.mac_address': mac,
  'services.*.network_mode': sameNode,
  'services.*.networks.*.ipv4_address':
    'A service with a fixed address must have one replica and the update order `stop-first`.',
  'services.*.networks.*.mac_address': mac,
  'services.*.pid': sameNode,
  'services.*.platform':
    "The service runs only on nodes of the platform's architecture. Platforms other than Linux are refused.",
  'services.*.ports':
    'A port is published on every node. On `host`, `none` and macvlan networks, ports are ignored with a warning. SCTP ports are refused.',
  'services.*.pre_start':
    "The hook runs [once for each copy of the service's data](stack-services.md#hooks), or before every task if `per_replica` is true.",
  'services.*.pre_stop': "Each `pre_stop` hook may run for as long as the service's `stop_grace_period`.",
  'services.*.pull_policy': 'The default [pull policy](registries.md#pull-policy) acts like `always`.',
  'services.*.restart': 'The default restart policy is `always`, while in Docker Compose it is `no`.',
  'services.*.runtime':
    'The runtime `nvidia` requests GPUs. `runc` and `crun` are ignored with a warning, and other runtimes are refused.',
  'services.*.security_opt': 'The SELinux `label` options are ignored with a warning.',
  'services.*.use_api_socket': 'The container gets the Docker socket, but no registry logins.',
  'services.*.volumes':
    'The mount options `z`, `Z`, `cached`, `delegated` and `consistent` are ignored with a warning.',
  'services.*.volumes.bind.recursive': 'The values `writable` and `readonly` are ignored with a warning.',
  'services.*.volumes.type': 'The mount types `npipe` and `cluster` are refused.',
  'services.*.volumes_from': 'The task runs on the same node as the service whose volumes it uses.',
};

const introduction = `<!-- Generated by \`npm run docs\`. Do not edit. -->

# Compose keys

This page lists how \`tsctl stack deploy\` treats each key of the Compose specification. [Use your Compose file](../compose.md) explains the main differences from Docker Compose.
To see the warnings and errors for your own file, run this command in its directory:

\`\`\`sh
tsctl stack config
\`\`\`

| Status | Meaning |
|---|---|
| honoured | The key works as it does in Docker Compose, apart from what its note says. A test deploys the key and checks its effect. |
| accepted | The key changes nothing, because it only describes the file or asks for what happens anyway. |
| warned | The key has no effect. The file deploys with a warning. |
| refused | The file does not deploy, because ignoring the key would give a wrong result. |

A nested key that is not listed has the same status as the key that contains it. In a key, \`*\` stands for a name that you choose.
`;

/**
 * Renders one table of the reference page. Keys with the same status and note share a row. A nested key that adds nothing to its parent's
 * row is left out.
 */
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

/**
 * Renders the reference page for the given schema keys. `provenKeys` are the keys that an end-to-end test in test/e2e/compose-keys has seen
 * working. Throws if the page would list any other key as supported.
 */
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
