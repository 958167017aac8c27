/** Decides which labels a deployer credential may set. Any Tallship label that this file does not list is denied. */
import { domainOptionsOf, passwordSecretsOf } from '../../../proto/model/routes/domain-labels.ts';
import { allLabels, createdForLabel, label, type Label } from '../../../proto/model/labels/table.ts';
import type { Labels } from '../../../proto/model/labels/types.ts';
import { hasDomain, hasStack } from '../../../proto/model/rights/rights.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { isAvailable, referenceRefusals } from './name-refusals.ts';
import { unlessGranted, type Author, type Refusal } from './refusal.ts';

/**
 * The service labels that a deployer may set. Backup commands are safe because they run in the service's own containers, and policy rules
 * because they only restrict the service itself.
 */
const serviceLabels = [
  label.behavior,
  label.schedule,
  label.host,
  label.outagePolicy,
  label.reloadSignal,
  label.onStop,
  label.keepScale,
  label.autoscale,
  label.memberOf,
  label.oneOff,
  label.oneOffService,
  label.requestId,
  label.importedHostnames,
  label.preStart,
  label.domain,
  label.port,
  label.protocol,
  label.redirect,
  label.visitors,
  label.password,
  label.headers,
  label.https,
  label.sticky,
  label.stripPrefix,
  label.accessLog,
  label.expectStatus,
  label.canary,
  label.canaryDuration,
  label.allowFrom,
  label.allowTo,
  label.policyMode,
  label.disposableMounts,
  label.mountAccess,
  label.serviceBackup,
  label.backupExclude,
  label.freezeTimeout,
  label.dump,
  label.restore,
  label.dumpTimeout,
  label.checkpoint,
  label.holdImage,
];

/** The allowed labels, by the Compose key under which they are written. */
const allowed = {
  'deploy.labels': serviceLabels,
  labels: [...serviceLabels, label.containerName],
  'volumes.labels': [
    label.copies,
    label.interval,
    label.failover,
    label.maxAge,
    label.backup,
    label.disposable,
    label.access,
  ],
  'networks.labels': [label.attachable, label.inherited, label.networkCreatedFor],
  'secrets.labels': [label.secretCreatedFor],
  'configs.labels': [label.configCreatedFor],
} satisfies Record<string, readonly Label[]>;

/** Labels whose value is a stack name, which must be within the credential's scope. */
const stackLabels = [stackLabel, createdForLabel, label.oneOff.key, 'com.docker.compose.project'];

export function labelRefusals({ scope }: Author, place: keyof typeof allowed, labels: Labels): Refusal[] {
  const permitted: readonly Label[] = allowed[place];
  return Object.entries(labels).flatMap(([key, value]) => {
    if (stackLabels.includes(key) && !hasStack(scope, value))
      return { problem: `${place}: ${key} names a stack outside the credential's` };
    // Traefik's labels need a grant, because they could make Traefik route any domain to the service.
    if (/^traefik\./i.test(key) && `${key}=${value}` !== 'traefik.enable=false')
      return unlessGranted(scope, 'key', 'labels.traefik', `${place}: Traefik's labels are not allowed`);
    const isReserved = allLabels.some((one) => one.key === key) || /^com\.docker\.(swarm|volume)\./.test(key);
    return isReserved && !permitted.some((one) => one.key === key)
      ? { problem: `${place}: ${key} is not allowed` }
      : [];
  });
}

/** Checks a service's labels, including the domains, secrets and services that the labels name. */
export function serviceLabelRefusals(author: Author, labels: Labels): Refusal[] {
  const domains = (domainOptionsOf(labels)?.routes ?? [])
    .filter(({ host }) => !hasDomain(author.scope, host))
    .map(({ host, redirectTo }) => ({
      problem: `${(redirectTo === undefined ? label.domain : label.redirect).key}: domain ${host} is not allowed`,
      grant: `domain:${host}`,
    }));
  // If a label names the service from which a one-off job was copied, that name must be available to the stack, because network policies
  // treat the job as that service.
  const original = labels[label.oneOffService.key];
  const isImpostor = original !== undefined && !isAvailable(author, 'SERVICE', original);
  return [
    ...labelRefusals(author, 'deploy.labels', labels),
    ...domains,
    ...passwordSecretsOf(labels).flatMap((name) => referenceRefusals(author, 'SECRET', name, label.password.key)),
    ...(isImpostor ? [{ problem: `${label.oneOffService.key}: service ${original} is not part of the stack` }] : []),
  ];
}
