/**
 * The context for turning a change in the topology history into timeline events. For an object that is seen for the first time, the events
 * are dated by the object's own timestamps.
 */
import { certificateName, sourceOf } from '../../../proto/model/routes/certificates.ts';
import type { Node, ObjectOfKind, Service, StoredObject, VolumeMove } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { TimelineEvent } from '../../../proto/model/health/telemetry.ts';
import { describeFailover } from '../../store/describe-failover.ts';

interface ChangeContext {
  readonly atMs: number;
  readonly hostnameOf: (nodeId: string) => string;
}

/** Adds a timeline event. `atMs` defaults to the time of the change. */
type Add = (outcome: TimelineEvent['outcome'], title: string, detail?: string, atMs?: number) => void;

type Adder = (type: string, fields?: Pick<TimelineEvent, 'updatedServiceId'>) => Add;

const updates = {
  UPDATING: ['info', 'started to update'],
  UPDATE_PAUSED: ['failure', 'paused its update'],
  UPDATE_COMPLETED: ['success', 'was updated'],
  ROLLING_BACK: ['warning', 'started to roll back'],
  ROLLBACK_PAUSED: ['failure', 'paused its rollback'],
  ROLLBACK_COMPLETED: ['warning', 'was rolled back'],
} as const;

const verdicts = {
  CANARY_PASSED: ['success', 'passed'],
  CANARY_INCONCLUSIVE: ['warning', 'was not judged'],
  CANARY_FAILED: ['failure', 'failed'],
} as const;

const availabilities = { ACTIVE: 'activated', PAUSE: 'paused', DRAIN: 'drained' } as const;

/** Returns the ID, version and update time of a stored object, or undefined if its kind produces no timeline events. */
export function subjectOf(object: StoredObject): Pick<Node, 'id' | 'version' | 'updatedAtMs'> | undefined {
  return (
    object.node ?? object.service ?? object.floatingIp ?? object.volumeMove ?? object.replication ?? object.certificate
  );
}

export function changeEvents(previous: StoredObject, object: StoredObject, context: ChangeContext): TimelineEvent[] {
  const { node, service, floatingIp, volumeMove, replication, certificate } = object;
  const events: TimelineEvent[] = [];
  const adder: Adder =
    (type, fields) =>
    (outcome, title, detail = '', atMs = context.atMs) => {
      if (atMs > 0) events.push({ atMs, type, outcome, title, detail, ...stackField(service), ...fields });
    };
  if (node) describeNode(previous.node, node, adder('node'));
  if (service) describeService(previous.service, service, adder);
  if (floatingIp) describeFloatingIp(previous.floatingIp, floatingIp, context, adder('floating-ip'));
  if (volumeMove) describeMove(previous.volumeMove, volumeMove, context, adder('move'));
  if (certificate) describeCertificate(previous.certificate, certificate, adder('certificate'));
  const failover = replication?.lastFailover;
  if (failover && failover.id !== previous.replication?.lastFailover?.id) {
    const title = `volume ${replication.id} ${failover.isAutomatic ? 'failed over' : 'was promoted'}`;
    adder('failover')('warning', title, describeFailover(failover), failover.atMs);
  }
  return events;
}

export function removalEvents({ node, service, floatingIp, certificate }: StoredObject, atMs: number): TimelineEvent[] {
  const removed = (type: string, name: string): TimelineEvent[] => [
    { atMs, type, outcome: 'info', title: `${name} was removed`, ...stackField(service) },
  ];
  if (node) return removed('node', `node ${node.description.hostname || node.id}`);
  if (service) return removed('service', `service ${service.spec.name}`);
  if (floatingIp) return removed('floating-ip', `floating IP ${floatingIp.id}`);
  return certificate ? removed('certificate', `certificate ${certificateName(certificate)}`) : [];
}

function stackField(service: Service | undefined): { stack?: string } {
  return service === undefined ? {} : { stack: stackOf(service.spec) ?? '' };
}

function describeNode(previous: Node | undefined, { description, spec, status, createdAtMs }: Node, add: Add): void {
  // Emit no events until the node's agent has connected and reported a host name.
  if (description.hostname === '') return;
  const name = `node ${description.hostname}`;
  if (!previous?.description.hostname) return add('info', `${name} joined`, '', createdAtMs);
  const [wasDown, isDown] = [previous.status.state === 'DOWN', status.state === 'DOWN'];
  if (isDown && !wasDown)
    add(status.hasLeft || status.shutdown ? 'warning' : 'failure', `${name} went down`, status.message);
  if (wasDown && !isDown) add('success', `${name} came back`);
  if (spec.availability !== previous.spec.availability) add('info', `${name} was ${availabilities[spec.availability]}`);
  if (spec.role !== previous.spec.role) add('info', `${name} became a ${spec.role.toLowerCase()}`);
  if (previous.description.version !== '' && description.version !== previous.description.version)
    add('info', `${name} runs version ${description.version}`, `before: ${previous.description.version}`);
}

function describeService(previous: Service | undefined, service: Service, adder: Adder): void {
  const { spec, update, createdAtMs } = service;
  const [add, name, image] = [adder('service'), `service ${spec.name}`, spec.task.container.image.replace(/@.*/, '')];
  if (previous === undefined) add('info', `${name} was created`, '', createdAtMs);
  else if (spec.replicas !== previous.spec.replicas)
    add('info', `${name} was scaled from ${previous.spec.replicas} to ${spec.replicas}`);

  const { state, canary, startedAtMs, completedAtMs } = update;
  const before = previous?.update;
  // Compare the canary's own fields to avoid reporting its verdict twice. A rollback changes the update's start time but keeps the canary
  // that caused it.
  const isSameCanary = (['state', 'startedAtMs', 'message'] as const).every(
    (key) => canary?.[key] === before?.canary?.[key],
  );
  const hasChanged = state !== before?.state || completedAtMs !== before.completedAtMs;
  const isActive = state === 'UPDATING' || state === 'ROLLING_BACK';
  if (canary && canary.state !== 'CANARY_RUNNING' && !isSameCanary) {
    const [outcome, verdict] = verdicts[canary.state];
    const atMs = canary.state === 'CANARY_FAILED' && state.startsWith('ROLL') ? startedAtMs : canary.countedAtMs;
    adder('canary')(outcome, `the canary of ${spec.name} ${verdict}`, canary.message, atMs || undefined);
  }
  // A changed start time means that a new update has replaced the running one. This does not apply to a rollback, which cannot replace
  // another rollback and whose start time is set twice.
  const isNewUpdate = state === 'UPDATING' && startedAtMs !== before?.startedAtMs;
  if (state === 'UPDATE_NONE' || !(hasChanged || isNewUpdate)) return;
  const [outcome, text] = updates[state];
  const detail = outcome === 'failure' ? update.message : [image, update.failure].filter(Boolean).join('; ');
  const atMs = (isActive ? startedAtMs : completedAtMs) || undefined;
  // A short update may be recorded only once it has ended.
  const isFirst = isActive || (before?.state !== 'UPDATING' && before?.state !== 'ROLLING_BACK');
  const fields = isFirst ? { updatedServiceId: service.id } : {};
  adder(state.startsWith('ROLL') ? 'rollback' : 'service', fields)(outcome, `${name} ${text}`, detail, atMs);
}

function describeFloatingIp(
  previous: ObjectOfKind['FLOATING_IP'] | undefined,
  { id, lease, releaseReason, createdAtMs }: ObjectOfKind['FLOATING_IP'],
  { hostnameOf }: ChangeContext,
  add: Add,
): void {
  const [name, before] = [`floating IP ${id}`, previous?.lease];
  if (previous === undefined) add('info', `${name} was added`, '', createdAtMs);
  if (lease?.nodeId === before?.nodeId && lease?.sinceMs === before?.sinceMs) return;
  const from = before && hostnameOf(before.nodeId);
  if (lease === undefined) return add('warning', `${name} was released by ${from}`, releaseReason);
  const to = hostnameOf(lease.nodeId);
  const text = from === undefined || from === to ? `was assigned to ${to}` : `moved from ${from} to ${to}`;
  add('success', `${name} ${text}`, releaseReason, lease.sinceMs);
}

function describeMove(
  previous: VolumeMove | undefined,
  move: VolumeMove,
  { hostnameOf }: ChangeContext,
  add: Add,
): void {
  const { sources, fromId, toId, phase, error, createdAtMs } = move;
  // Emit no events for a move to the node that already has the data. Such a request is stored as a finished move.
  if (fromId === toId) return;
  const name = `the move of ${sources.join(', ')} from ${hostnameOf(fromId)} to ${hostnameOf(toId)}`;
  if (previous === undefined) add('info', `${name} started`, '', createdAtMs);
  if (phase === previous?.phase) return;
  if (phase === 'MOVE_DONE') add('success', `${name} is done`);
  if (phase === 'MOVE_FAILED') add('failure', `${name} failed`, error);
}

function describeCertificate(
  previous: ObjectOfKind['CERTIFICATE'] | undefined,
  certificate: ObjectOfKind['CERTIFICATE'],
  add: Add,
): void {
  const { issuer, expiresAtMs, createdAtMs } = certificate;
  const [name, isOwn] = [`certificate ${certificateName(certificate)}`, sourceOf(certificate) === 'own'];
  if (previous === undefined) return add('success', `${name} was ${isOwn ? 'added' : 'issued'}`, '', createdAtMs);
  if (expiresAtMs === previous.expiresAtMs) return;
  const detail = `from ${issuer}, valid until ${new Date(expiresAtMs).toISOString().slice(0, 10)}`;
  add('success', `${name} was ${isOwn ? 'replaced' : 'renewed'}`, detail);
}
