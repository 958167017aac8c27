/**
 * The action of a request and the object that it acts on. Only request fields that this file names reach the audit log, so a new field
 * cannot leak a secret.
 */
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { ChangeRequest } from '../../../proto/gen/tallship/v1/ChangeRequest.ts';
import type { CreateCredentialRequest } from '../../../proto/gen/tallship/v1/CreateCredentialRequest.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { GetRequest } from '../../../proto/gen/tallship/v1/GetRequest.ts';
import type { ReportActionRequest } from '../../../proto/gen/tallship/v1/ReportActionRequest.ts';
import type { RunJobRequest } from '../../../proto/gen/tallship/v1/RunJobRequest.ts';
import type { SetMaintenanceRequest } from '../../../proto/gen/tallship/v1/SetMaintenanceRequest.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import type { UpdateCredentialRequest } from '../../../proto/gen/tallship/v1/UpdateCredentialRequest.ts';
import type { UpdateStackVariablesRequest } from '../../../proto/gen/tallship/v1/UpdateStackVariablesRequest.ts';
import { unwrap, type KnownKind, type ObjectOfKind, type Task } from '../../../proto/model/index.ts';
import { find, nameOf } from '../../../proto/rpc/objects/find.ts';
import type { View } from '../../store/index.ts';
import { stacksOfVolume } from '../../volumes/index.ts';
import { stackOfObject } from '../rights/ownership.ts';
import { textLengthMax, type AuditRecord } from './audit-log.ts';
import { changedVariables, readVariables } from './variable-names.ts';

export type Subject = Pick<AuditRecord, 'action' | 'stack' | 'object'>;

interface KindedObject {
  readonly kind: KnownKind;
  readonly object: ObjectOfKind[KnownKind];
}

const namingFields = ['name', 'source', 'domain', 'address', 'reference', 'role', 'node'];

/**
 * Describes a request for the audit log. `view` is the state before the call, which still has the objects that the call removes.
 * `response` is absent if the call failed.
 */
export function subjectsOf(method: string, request: object, view: View, response?: unknown): Subject[] {
  switch (method) {
    case 'GetStackVariables':
    case 'UpdateStackVariables': {
      const general = generalSubject(method, request, view);
      const lists =
        method === 'UpdateStackVariables'
          ? changedVariables(request as UpdateStackVariablesRequest)
          : { '': readVariables(response) };
      const objects = Object.entries(lists).flatMap(([verb, names]) =>
        names.length === 0 ? [] : fitInEntries(names, verb, ', '),
      );
      return objects.length === 0 ? [general] : objects.map((object) => ({ ...general, object }));
    }
    case 'Change':
      return changeSubjects(request as ChangeRequest, view);
    case 'Get': {
      const found = requestedObject(request as GetRequest, view);
      return [found ? objectSubject('get', found, view) : generalSubject(method, request, view)];
    }
    case 'CreateCredential':
      return [credentialSubject(request as CreateCredentialRequest)];
    case 'UpdateCredential':
      return credentialUpdateSubjects(request as UpdateCredentialRequest);
    case 'SubmitDeployment':
      return [deploymentSubject(request as SubmitDeploymentRequest)];
    case 'SetMaintenance':
      return [maintenanceSubject(request as SetMaintenanceRequest, view)];
    case 'RunJob': {
      const found = requestedObject({ kind: 'SERVICE', reference: (request as RunJobRequest).id }, view);
      return [found ? objectSubject('run', found, view) : generalSubject(method, request, view)];
    }
    case 'ReportAction': {
      const { action, container } = request as ReportActionRequest;
      return [containerSubject(action, container, view)];
    }
    default:
      return [generalSubject(method, request, view)];
  }
}

/** Looks up the object of a Get request in all stacks, whatever the caller's scope. Returns undefined unless exactly one object matches. */
export function requestedObject({ kind, reference }: GetRequest, view: View): KindedObject | undefined {
  try {
    return { kind: kind as KnownKind, object: find(view, kind as KnownKind, reference) };
  } catch {
    return undefined;
  }
}

/** Describes an action on a container. The container's task is found by name, which the two share, or by a prefix of the container ID. */
export function containerSubject(action: string, container: string, view: View, nodeId?: string): Subject {
  if (container === '') return { action, stack: '', object: '' };
  const tasks = nodeId === undefined ? view.list('TASK') : view.tasksOfNode(nodeId);
  const task =
    tasks.find((one) => nameOf('TASK', one) === container) ??
    tasks.find(({ status }) => status.containerId.startsWith(container));
  return task === undefined ? { action, stack: '', object: container } : taskSubject(action, task, view);
}

export function taskSubject(action: string, task: Task, view: View): Subject {
  return { action, stack: stackOfObject(view, task) ?? '', object: nameOf('TASK', task) };
}

function generalSubject(method: string, request: object, view: View): Subject {
  const field = (name: string): string => {
    const value: unknown = Reflect.get(request, name);
    return typeof value === 'string' ? value : '';
  };
  const words = method.replaceAll(/\B[A-Z]/g, ' $&').toLowerCase();
  const volume = method === 'UpdateVolume' ? field('name') : field('source');
  return {
    action: Reflect.get(request, 'cancel') === true ? `cancel ${words}` : words,
    stack: field('stack') || (volume && stacksOfVolume(view, volume)[0]) || '',
    object: namingFields.flatMap((name) => field(name) || []).join(' ') || field('id'),
  };
}

/** Describes a Change request. Changes with the same action, object kind and stack are merged into one audit subject. */
function changeSubjects({ changes }: ChangeRequest, view: View): Subject[] {
  const subjects = changes.map((change) => changeSubject(change, view));
  const groups = Map.groupBy(subjects, ({ action, stack }) => `${action}/${stack}`);
  return [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map((first) => ({ ...first, object: group.map(({ object }) => object).join(', ') })),
  );
}

function changeSubject(change: Change, view: View): Subject {
  const verb = change.action === 'DELETE' ? 'remove' : String(change.action).toLowerCase();
  const given = unwrap(change.object);
  if (given === undefined) return { action: verb, stack: '', object: '' };
  const { kind } = given;
  const object = (change.action === 'CREATE' ? undefined : view.get(kind, given.object.id)) ?? given.object;
  return objectSubject(verb, { kind, object }, view);
}

function objectSubject(verb: string, { kind, object }: KindedObject, view: View): Subject {
  const isOwned = kind !== 'CLUSTER' && kind !== 'NODE';
  return {
    action: `${verb} ${kind.toLowerCase()}`,
    stack: (isOwned && stackOfObject(view, object as Parameters<typeof stackOfObject>[1])) || '',
    object: nameOf(kind, object) || object.id,
  };
}

function credentialSubject({ name, role, scope }: CreateCredentialRequest): Subject {
  return { action: 'create credential', stack: '', object: [name, role, ...scopeOptions(scope)].join(' ') };
}

function credentialUpdateSubjects({ name, add, remove }: UpdateCredentialRequest): Subject[] {
  const options = [...scopeOptions(add, '-add'), ...scopeOptions(remove, '-rm')];
  return fitInEntries(options, name, ' ').map((object) => ({ action: 'update credential', stack: '', object }));
}

function scopeOptions(scope: CredentialScope | undefined, suffix = ''): string[] {
  return Object.entries({ stack: scope?.stacks, grant: scope?.grants, domain: scope?.domains }).flatMap(
    ([option, values = []]) => values.map((value) => `--${option}${suffix} ${value}`),
  );
}

/** Joins the words into as few texts as fit into entries uncut. Each text starts with `prefix`. */
function fitInEntries(words: readonly string[], prefix: string, separator: string): string[] {
  const textOf = (group: readonly string[]): string => `${prefix} ${group.join(separator)}`.trim();
  const groups: string[][] = [[]];
  for (const word of words) {
    const last = groups.at(-1) ?? [];
    if (last.length === 0 || textOf([...last, word]).length <= textLengthMax) last.push(word);
    else groups.push([word]);
  }
  return groups.map(textOf);
}

function deploymentSubject({ stack, desired, rollbackTo, lifecycle, removal }: SubmitDeploymentRequest): Subject {
  if (lifecycle !== undefined) {
    const verb = String(lifecycle.action).replace('LIFECYCLE_', '').toLowerCase();
    return { action: `${verb} stack`, stack, object: lifecycle.services.join(', ') };
  }
  if (removal !== undefined)
    return { action: removal.confirmed ? 'remove stack and volumes' : 'remove stack', stack, object: '' };
  const object = desired?.dataFrom ? `data from ${desired.dataFrom}` : '';
  return { action: rollbackTo === undefined ? 'deploy stack' : 'rollback stack', stack, object };
}

function maintenanceSubject({ domains, page }: SetMaintenanceRequest, view: View): Subject {
  const [service] = view.routedServices(domains[0]?.host ?? '');
  return {
    action: page === undefined ? 'end maintenance' : 'start maintenance',
    stack: (service && stackOfObject(view, service)) ?? '',
    object: domains.map(({ host, path }) => host + path).join(', '),
  };
}
