/**
 * Every `tallship.*` label. Parsing, checks, suggestions, the version gate and the manual's page all come from this table; run
 * `npm run docs` after changing it. A key that several kinds of object can hold has one entry for each.
 */
import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import type { HttpsMode } from '../../gen/tallship/v1/HttpsMode.ts';
import type { TaskProtocol } from '../../gen/tallship/v1/TaskProtocol.ts';
import { stackLabel } from '../stacks/stack.ts';
import { autoscalePolicy } from './autoscale-policy.ts';
import { responseHeaders } from './headers.ts';
import { perRoute, secretName, subnet } from './per-route.ts';
import { redirects, routes } from './routes.ts';
import { rules } from './rules.ts';
import * as types from './types.ts';
import type { Labels, LabelType } from './types.ts';

export type Holder = 'service' | 'volume' | 'network' | 'container' | 'task' | 'image' | 'secret' | 'config' | 'node';

interface Details {
  /** The label's description for the manual, in Markdown. A label without a description is internal: only Tallship sets it. */
  readonly effect?: string;
  readonly default?: string;
  /** Other label keys, of which at least one must also be set. Otherwise this label is refused. */
  readonly needs?: readonly string[];
  /** The key of another label without which this label has no effect. If that label is missing, the user gets only a warning. */
  readonly tunes?: string;
  /** Which nodes must have format version `since` before the label can be set: only the managers, or the affected workers too. */
  readonly gate?: 'managers' | 'nodes';
  /** True if releases before format version 4 understood only the exact spelling of the value that the manual gives. */
  readonly wasExact?: boolean;
  /** Matches other names that users try for this label, without the `tallship` prefix and separators. It is used for suggestions. */
  readonly similar?: RegExp;
}

export interface Label<T = unknown> extends Details {
  readonly key: string;
  readonly holder: Holder;
  /** The format version of the release that introduced the label. */
  readonly since: number;
  readonly type: LabelType<T>;
  /** The parsed default. */
  readonly fallback: T | undefined;
}

function on(holder: Holder) {
  return <T, D extends Details>(key: string, since: number, type: LabelType<T>, details: D): Label<T> & D => {
    const fallback = details.default === undefined ? undefined : type.parse(details.default, () => undefined, {});
    return { key, holder, since, type, fallback, ...details };
  };
}

/**
 * The label that names the stack for which a deployer credential created an object outside of a deploy. Unlike the stack label, it does not
 * make the object a part of the stack, so no deploy or removal deletes the object.
 */
export const createdForLabel = 'tallship.created-for';

function createdFor(holder: Holder): Label<string> {
  return on(holder)(createdForLabel, 4, string('the stack for which a deployer created it by hand'), {});
}

const [service, volume, network] = [on('service'), on('volume'), on('network')];
const { boolean, choice, command, duration, integer, string } = types;
const access = choice({ 'single-writer': 'single-writer', shared: 'shared' });
const outagePolicy = choice({ replace: 'OUTAGE_REPLACE', wait: 'OUTAGE_WAIT', fence: 'OUTAGE_FENCE' });
const httpsMode = choice<HttpsMode>(
  { redirect: 'HTTPS_REDIRECT', optional: 'HTTPS_OPTIONAL', off: 'HTTPS_OFF' },
  types.booleanWords('HTTPS_REDIRECT', 'HTTPS_OFF'),
);
const protocol = choice<TaskProtocol>(
  { http: 'TASK_PROTOCOL_HTTP', https: 'TASK_PROTOCOL_HTTPS', grpc: 'TASK_PROTOCOL_GRPC' },
  { h2c: 'TASK_PROTOCOL_GRPC', grpcs: 'TASK_PROTOCOL_HTTPS' },
);
const imageHold = choice<boolean | 'imported'>(
  { true: true, false: false },
  { ...types.booleanWords(true, false), imported: 'imported' },
);
const needs = ['tallship.domain'];
const policyWords = /^(network)?(allow|deny|polic(y|ies)|egress|audit$)/;

export const label = {
  behavior: service('tallship.behavior', 3, choice({ compose: 'compose', swarm: 'swarm' }), {
    default: 'swarm',
    wasExact: true,
    effect:
      "Selects [Compose's or Swarm's rules](../compose.md#swarms-behaviour) for health checks, names and placement.",
  }),
  schedule: service('tallship.schedule', 1, string('a cron expression, such as "0 3 * * *"'), {
    similar: /^cron/,
    effect:
      'Runs a [job on a schedule](../deploying.md#scheduled-jobs). An optional first field gives seconds. Times are in UTC, unless the value starts with a zone such as `CRON_TZ=Asia/Tokyo`.',
  }),
  host: service('tallship.host', 3, string('the hostname or ID of a node'), {
    effect:
      "Chooses the [project's host](host-ties.md#the-projects-host), the node for services that use `host-gateway` or the host network.",
  }),
  outagePolicy: service('tallship.outage-policy', 2, outagePolicy, {
    default: 'replace',
    wasExact: true,
    effect: 'Decides what happens to a task whose node is [unreachable](hosts.md#outage-policies).',
  }),
  reloadSignal: service('tallship.reload-signal', 2, string('a signal, such as "HUP", or "none"'), {
    effect:
      'Sends this signal to the running tasks when a [secret or config changes](secrets-and-configs.md#reloading-by-signal), instead of replacing the tasks.',
  }),
  onStop: service('tallship.on-stop', 6, choice({ replace: 'replace', hold: 'hold' }), {
    gate: 'nodes',
    default: 'replace',
    effect:
      'With `hold`, a container that `docker stop` has stopped [stays stopped](docker-api.md#stop-a-container-for-a-backup) until `docker start`, instead of being replaced.',
  }),
  keepScale: service('tallship.keep-scale', 3, boolean, {
    default: 'false',
    wasExact: true,
    effect: 'With `true`, a deploy keeps the current number of replicas instead of the number in the Compose file.',
  }),
  autoscale: service('tallship.autoscale', 3, autoscalePolicy, {
    similar: /^autosca/,
    effect: "Lets the cluster [set the number of replicas](autoscaling.md) from the service's load.",
  }),
  memberOf: service('tallship.member-of', 4, types.name, {
    gate: 'managers',
    effect:
      "Makes the service's tasks [members of a group](stack-services.md#clustered-applications), which run on different nodes and stop one at a time.",
  }),
  domain: service('tallship.domain', 3, routes(httpsOf), {
    gate: 'managers',
    similar: /^(hosts|hostnames?|url)$/,
    effect: 'Serves the service at these [domains](ingress.md).',
  }),
  port: service(
    'tallship.domain.port',
    3,
    perRoute(integer("the container's port, from 1 to 65535", 65_535, /^(\d+)(\/tcp)?$/i), domainsOf),
    {
      needs,
      gate: 'managers',
      effect:
        'Names the port to which the proxy sends requests. The label is optional if the service declares only one port.',
    },
  ),
  protocol: service('tallship.domain.protocol', 4, perRoute(protocol, domainsOf), {
    needs,
    gate: 'managers',
    default: 'http',
    similar: /^domain(scheme|grpc|h2c|backendprotocol)$/,
    effect: 'Names the protocol in which the proxy sends requests to the app.',
  }),
  redirect: service('tallship.domain.redirect', 4, redirects(domainsOf), {
    needs,
    gate: 'managers',
    similar: /^domain(www|redirectfrom|alias(es)?)$/,
    effect: "[Redirects](ingress.md#redirects) these names to the service's domain or to another URL.",
  }),
  visitors: service('tallship.domain.allow-from', 4, perRoute(subnet, domainsOf, { isList: true }), {
    needs,
    gate: 'managers',
    similar: /^(domain(allow|ip|whitelist)|ip(allow|white)list)/,
    effect: 'Serves the domain [only to visitors with these addresses](ingress.md#protection).',
  }),
  password: service('tallship.domain.password', 4, perRoute(secretName, domainsOf), {
    needs,
    gate: 'managers',
    similar: /^(domain)?(basic)?(auth|htpasswd|users)/,
    effect: 'Asks visitors for a [user name and password](ingress.md#protection), which must be listed in this secret.',
  }),
  headers: service('tallship.domain.headers', 4, responseHeaders, {
    needs,
    gate: 'managers',
    similar: /^(domain)?(hsts|responseheaders?)$/,
    effect: "Sets these headers in the domain's responses.",
  }),
  https: service('tallship.domain.https', 3, httpsMode, {
    needs,
    default: 'redirect',
    effect:
      'With `redirect`, HTTP is redirected to HTTPS. With `optional`, both are served. With `off`, only HTTP is served, and no certificate is ordered. `true` means `redirect`, and `false` means `off`.',
  }),
  sticky: service('tallship.domain.sticky', 3, boolean, {
    needs,
    default: 'false',
    effect: "Sends all of a browser's requests to the same task, by means of a cookie.",
  }),
  stripPrefix: service('tallship.domain.strip-prefix', 3, boolean, {
    needs,
    default: 'false',
    effect: 'Removes the path in the domain label, such as `/api`, from each request before the app receives it.',
  }),
  accessLog: service('tallship.domain.access-log', 3, boolean, {
    needs,
    default: 'false',
    effect: 'Records each request to the domain in an [access log](ingress.md#access-logs).',
  }),
  expectStatus: service(
    'tallship.domain.expect-status',
    5,
    integer('an HTTP status from 400 to 499', 499, /^(4\d\d)$/),
    {
      needs,
      effect:
        'Set this if a good release [fails its deploy](deployments.md#services-with-a-domain) because it now answers with this status, such as 401 for a new login. Use 408 if requests are meant to stay open, as long polls are.',
    },
  ),
  canary: service('tallship.domain.canary', 3, integer('a share from "1%" to "50%"', 50, /^(\d+) ?%$/), {
    needs,
    effect:
      'Starts each update as a [canary release](ingress.md#canary-releases), in which the new version gets this share of the requests.',
  }),
  // Nodes report every 5 seconds, so a shorter canary would end before it was measured.
  canaryDuration: service('tallship.domain.canary.duration', 3, duration('10s', '24h'), {
    needs: ['tallship.domain.canary'],
    default: '5m',
    effect: 'Sets how long a canary release is compared with the old version.',
  }),
  allowFrom: service('tallship.allow-from', 3, rules(stackOfLabels), {
    gate: 'nodes',
    similar: policyWords,
    effect: 'Allows only the listed [incoming connections](network-policy.md) to the service.',
  }),
  allowTo: service('tallship.allow-to', 3, rules(stackOfLabels), {
    gate: 'nodes',
    similar: policyWords,
    effect: 'Allows only the listed outgoing connections from the service.',
  }),
  policyMode: service('tallship.policy', 3, choice({ enforce: 'enforce', audit: 'audit' }), {
    needs: ['tallship.allow-from', 'tallship.allow-to'],
    default: 'enforce',
    similar: policyWords,
    effect: 'With `audit`, connections that the rules do not allow are reported instead of blocked.',
  }),
  disposableMounts: service('tallship.disposable', 2, types.booleanOrMounts, {
    wasExact: true,
    default: 'false',
    effect:
      "Marks all or some of the service's data as [disposable](volumes.md#disposable-data), so that its tasks may move to another node without that data.",
  }),
  mountAccess: service('tallship.access', 3, types.perMount(access), {
    effect:
      "With `single-writer`, only one container at a time may write to the service's mounts, [as for a database](volumes.md#one-server-per-database). With `shared`, any number may, and replicas on different nodes get [separate copies](volumes.md#separate-copies). A list such as `/data=shared` covers only those mounts.",
  }),
  serviceBackup: service('tallship.backup', 3, boolean, {
    default: 'true',
    wasExact: true,
    effect:
      "With `false`, [backups](backups.md) leave out the service's data, unless another service uses the same data.",
  }),
  backupExclude: service('tallship.backup.exclude', 3, types.mounts, {
    effect: 'Leaves the listed mounts out of backups.',
  }),
  freezeTimeout: service('tallship.backup.freeze-timeout', 3, duration('1ms', '10m'), {
    default: '10s',
    effect: "Limits how long a backup may pause the service's containers.",
  }),
  dump: service('tallship.backup.dump', 3, command, {
    needs: ['tallship.backup.restore'],
    effect: "Names the command that a backup runs to dump the service's database to standard output.",
  }),
  restore: service('tallship.backup.restore', 3, command, {
    needs: ['tallship.backup.dump'],
    effect: 'Names the command that a restore runs to load a database dump from standard input.',
  }),
  dumpTimeout: service('tallship.backup.dump-timeout', 3, duration('1ms', '48h'), {
    tunes: 'tallship.backup.dump',
    default: '6h',
    effect: "Limits how long a backup's dump command may run.",
  }),
  checkpoint: service('tallship.checkpoint', 5, choice({ auto: 'auto', always: 'always', never: 'never' }), {
    gate: 'managers',
    default: 'auto',
    effect:
      "Says when a deploy keeps a [checkpoint](checkpoints.md) of the service's data. With `auto`, it skips data that is [too large](checkpoints.md#what-it-may-cost).",
  }),
  holdImage: service('tallship.hold-image', 6, imageHold, {
    similar: /^((keep|pin|lock|freeze)(image|digest|tag)|hold)/,
    effect:
      'With `true`, deploys [keep the image](../images.md#keep-a-database-from-restarting) until you change its tag. An [import](import.md#images-and-hostnames) sets the value `imported`, which lasts until your file sets the label.',
  }),

  // The limit of 9 copies is low because the node that owns the volume sends every snapshot to each standby in turn.
  copies: volume('tallship.copies', 3, integer('the total number of copies, from 1 to 9', 9, /^(\d)$/), {
    gate: 'nodes',
    default: '1',
    wasExact: true,
    similar: /^replica/,
    effect:
      '[Keeps copies](replication.md) of the volume on this many nodes. With `1`, the extra copies are deleted once the copy in use is healthy.',
  }),
  interval: volume('tallship.copies.interval', 3, duration('1s', '168h'), {
    gate: 'nodes',
    tunes: 'tallship.copies',
    default: '30s',
    wasExact: true,
    effect: "Sets how often the volume's copies on other nodes are updated.",
  }),
  failover: volume('tallship.failover', 3, choice({ manual: 'manual', auto: 'auto', fast: 'fast' }), {
    gate: 'nodes',
    default: 'manual',
    wasExact: true,
    effect:
      "With `auto`, the cluster switches to another copy by itself when the volume's node fails. With [`fast`](replication.md#fast-failover), it switches sooner. Both need three managers and at least two copies.",
  }),
  maxAge: volume('tallship.failover.max-age', 3, duration('1s', '168h'), {
    gate: 'nodes',
    tunes: 'tallship.failover',
    default: '5m',
    wasExact: true,
    effect:
      'Prevents an automatic failover to a copy that is older than this. The value must be longer than `tallship.copies.interval`, if you set that.',
  }),
  backup: volume('tallship.backup', 3, boolean, {
    gate: 'nodes',
    default: 'true',
    wasExact: true,
    effect: 'With `false`, backups leave out the volume.',
  }),
  disposable: volume('tallship.disposable', 2, boolean, {
    wasExact: true,
    default: 'false',
    effect: "With `true`, a task may move to another node without the volume's data.",
  }),
  access: volume('tallship.access', 3, access, {
    wasExact: true,
    effect:
      'With `single-writer`, only one container at a time may write to the volume, [as for a database](volumes.md#one-server-per-database). With `shared`, any number may, and replicas on different nodes get [separate copies](volumes.md#separate-copies).',
  }),

  attachable: network('tallship.attachable', 3, boolean, {
    default: 'true',
    effect:
      "With `false`, [standalone containers](networking.md#standalone-containers-on-overlays) cannot join the project's network.",
  }),

  oneOff: service('tallship.one-off', 3, string('the stack of a job from "stack run"'), {}),
  oneOffService: service('tallship.one-off.service', 3, string('the service that such a job was made from'), {}),
  requestId: service('tallship.request-id', 3, string('the ID of the request that created such a job'), {}),
  importedHostnames: service(
    'tallship.imported-hostnames',
    5,
    string('the hostnames of the replicas under Docker'),
    {},
  ),
  preStart: service('tallship.pre-start', 6, string('the replicas that run each pre_start hook'), { gate: 'managers' }),
  keptFrom: volume('tallship.kept-from', 3, string('the volume whose earlier data this one keeps'), {}),
  clonedFrom: volume('tallship.cloned-from', 4, string('the data that this volume of a preview was cloned from'), {}),
  extendsBridge: network('tallship.extends-bridge', 3, boolean, {}),
  inherited: network('tallship.inherited', 3, boolean, {}),
  networkCreatedFor: createdFor('network'),
  secretCreatedFor: createdFor('secret'),
  configCreatedFor: createdFor('config'),
  containerName: on('container')('tallship.container-name', 2, string('the "container_name" of the service'), {}),
  lease: on('task')('tallship.lease-ms', 2, integer('milliseconds; see "cluster update --fence-lease"', Infinity), {}),
  builtWithArgs: on('image')('tallship.built-with-args', 3, string('the name under which the image was built'), {}),
};

export const allLabels: readonly Label[] = Object.values(label);

export function findLabel(holder: Holder, key: string): Label | undefined {
  return allLabels.find((one) => one.key === key && one.holder === holder);
}

/**
 * Returns a label's parsed value, or its default. An invalid value counts as absent: it is refused on input, but an earlier release may
 * have stored one.
 */
export function readLabel<T>(labels: Labels, which: Label<T> & { readonly default: string }): T;
export function readLabel<T>(labels: Labels, which: Label<T>): T | undefined;
export function readLabel<T>(labels: Labels, which: Label<T>): T | undefined {
  const text = labels[which.key];
  return (text === undefined ? undefined : which.type.parse(text.trim(), () => undefined, labels)) ?? which.fallback;
}

/** The stack of a service or a one-off job. */
export function stackOfLabels(labels: Labels): string | undefined {
  return labels[stackLabel] ?? labels[label.oneOff.key];
}

function httpsOf(labels: Labels): HttpsMode {
  return readLabel(labels, label.https);
}

function domainsOf(labels: Labels): DomainRoute[] {
  return readLabel(labels, label.domain) ?? [];
}
