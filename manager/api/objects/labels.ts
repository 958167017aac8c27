/** Checks the labels that a client sends. Rollbacks and restores skip these checks, so whatever a release has stored stays usable. */
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isNamedHost } from '../../../proto/model/stacks/host-ties.ts';
import { ancestorsOf, isBindSource, normalizeSource } from '../../../proto/model/data/data-source.ts';
import { optionsOf } from '../../../proto/model/index.ts';
import { problemsOfKeptScale } from '../../../proto/model/stacks/kept-scale.ts';
import { checkLabels, checkServiceLabels, relocateLabels, type Finding } from '../../../proto/model/labels/check.ts';
import { label, readLabel } from '../../../proto/model/labels/table.ts';
import { problemsOfMountLabels } from '../../../proto/model/data/replication-options.ts';
import { falseProtections } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { refuse, type AnyObjectChange } from './object-change.ts';
import { problemsOfSignal } from '../services/reload-tasks.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';

type Problem = Omit<Finding, 'key'>;

/** Moves service labels that were set on the container to the service. Throws `invalid` if a label has a different value in each place. */
export function withRelocatedLabels(view: View, change: Change): Change {
  const { service } = change.object;
  if (service === undefined || !isWrite(change) || optionsOf(service.spec).oneOff) return change;
  const { name, labels, task } = service.spec;
  const moved = relocateLabels(labels, task.container.labels, view.byName('SERVICE', name)?.spec.task.container.labels);
  refuse(
    moved.conflicts.map(
      (key) =>
        `service ${name}: container label ${key} has another value on the service; set only one of them${stackLabel in labels ? '' : ", or change the service's with --label-add"}`,
    ),
  );
  const container = { ...task.container, labels: moved.container };
  const spec = { ...service.spec, labels: moved.service, task: { ...task, container } };
  return { ...change, object: { ...change.object, service: { ...service, spec } } };
}

/**
 * Validates the labels of created and updated objects. A mistake that the stored object already has is reported as a warning instead of an
 * error.
 */
export function checkChangedLabels(
  view: View,
  changes: readonly AnyObjectChange[],
): { errors: string[]; warnings: string[] } {
  const result = { errors: new Set<string>(), warnings: new Set<string>() };
  for (const change of changes.filter(isWrite)) {
    const [subject, findings, stored] = findingsOf(view, change);
    for (const { message, isWarning } of findings)
      result[isWarning || stored.some((one) => one.message === message) ? 'warnings' : 'errors'].add(
        `${subject}: ${message}`,
      );
  }
  return { errors: [...result.errors], warnings: [...result.warnings] };
}

function isWrite({ action }: Pick<Change, 'action'>): boolean {
  return action === 'CREATE' || action === 'UPDATE';
}

const holders = { NETWORK: 'network', SECRET: 'secret', CONFIG: 'config', NODE: 'node' } as const;

function findingsOf(
  view: View,
  { kind, object }: AnyObjectChange,
): [subject: string, wanted: Problem[], stored: Problem[]] {
  if (kind === 'CLUSTER' || kind === 'TASK' || kind === 'ENDPOINT') return ['', [], []];
  if (kind === 'SERVICE') {
    const { spec } = object;
    const findings = checkService(view, spec);
    // Compare a one-off job with the service that it comes from, because `stack run` copies that service's labels.
    const stored = findings.length > 0 && view.byName(kind, optionsOf(spec).oneOffService ?? spec.name);
    return [`service ${spec.name}`, findings, stored ? checkService(view, stored.spec) : []];
  }
  const holder = holders[kind];
  const subject = `${holder} ${kind === 'NODE' ? object.description.hostname || object.id : object.spec.name}`;
  return [
    subject,
    checkLabels(holder, object.spec.labels),
    checkLabels(holder, view.get(kind, object.id)?.spec.labels ?? {}),
  ];
}

function checkService(view: View, spec: ServiceSpec): Problem[] {
  const { labels, task } = spec;
  const findings: Problem[] = [
    ...checkServiceLabels(labels, task.container.labels),
    ...[...problemsOfMountLabels(spec), ...problemsOfKeptScale(spec)].map((message) => ({ message })),
    ...unknownMounts(spec),
    ...falseProtections(spec).map((message) => ({ message, isWarning: true })),
  ];
  for (const problem of problemsOfSignal(readLabel(labels, label.reloadSignal) ?? 'none'))
    findings.push({ message: `label ${label.reloadSignal.key}: ${problem}` });
  const { key } = label.host;
  if (key in labels && !view.list('NODE').some((node) => isNamedHost(node, labels[key])))
    findings.push({ message: `label ${key}: no such node: ${JSON.stringify(labels[key])}`, isWarning: true });
  return findings;
}

/**
 * Reports labels that name a mount which the service does not have. These are only warnings, because the image may declare further volumes.
 */
function unknownMounts({ labels, task: { container } }: ServiceSpec): Problem[] {
  const known = container.mounts.flatMap(({ source, target }) => [source, target].filter(Boolean).map(normalizeSource));
  if (container.volumesFrom.length > 0 || known.some((name) => name.includes('{{'))) return [];
  const roots = container.mounts.flatMap(({ source, project }) => (project ? ancestorsOf(source) : []));
  return Object.entries({
    [label.disposableMounts.key]: optionsOf({ labels }).disposableMounts,
    [label.backupExclude.key]: readLabel(labels, label.backupExclude),
    [label.mountAccess.key]: readLabel(labels, label.mountAccess)?.flatMap(({ name }) => name || []),
  }).flatMap(([key, names = []]) =>
    names
      .filter((name) => !known.includes(name) && !roots.includes(name))
      .map((name) => {
        const problem = `which the service does not mount${isBindSource(name) ? ', unless its image declares it' : ''}`;
        const advice = known.length === 0 ? '' : `; use one of ${known.join(', ')}`;
        return { message: `label ${key} names ${JSON.stringify(name)}, ${problem}${advice}`, isWarning: true };
      }),
  );
}
