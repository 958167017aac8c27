import { versionOf } from '../../proto/model/cluster/format-version.ts';
import type { Client } from '../../proto/rpc/client.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { listAll } from '../../proto/rpc/objects/list.ts';

type Api = Client<'Control'>;

/** The part of the `Control` client that the functions in this file need. */
export interface Managers {
  readonly api: Api;
  call<T>(send: (api: Api, options: { signal: AbortSignal }) => Promise<T>): Promise<T>;
}

const noCredentials = 'this manager or the leader does not support credentials; upgrade it';
const noTelemetry = 'this manager is too old to record flows and history; upgrade it';
const noVariables = "the managers are too old to store a stack's variables; upgrade all of them";
export const noVolumeTracking = 'the managers are too old to track where volumes are; upgrade all of them';
export const noRehearsal = 'the managers are too old to check a whole deploy in advance; upgrade all of them';
export const noVolumeMoves = 'the managers are too old to move volumes; upgrade all of them';
export const noStackHistory = 'the managers are too old to keep stack history; upgrade all of them';

/** The Control methods that some released managers lack, each with the error message for that case. */
const refusals = {
  createCredential: noCredentials,
  listCredentials: noCredentials,
  revokeCredential: noCredentials,
  updateCredential: 'the managers are too old to update a credential; upgrade all of them',
  listStackRevisions: noStackHistory,
  recordStackRevision: noStackHistory,
  deleteCheckpoints: 'the managers are too old to delete a checkpoint; upgrade all of them',
  getStackVariables: noVariables,
  updateStackVariables: noVariables,
  listPreviews: 'the managers are too old for previews; upgrade all of them',
  listVolumes: noVolumeTracking,
  listData: "the managers are too old to list a service's data; upgrade all of them",
  planVolumes: noVolumeTracking,
  planDeployment: noRehearsal,
  forgetVolume: noVolumeTracking,
  adoptVolume: noVolumeTracking,
  mergeVolume: 'the managers are too old to merge copies of a volume; upgrade all of them',
  moveVolume: noVolumeMoves,
  updateVolume: 'the managers are too old for replication and backup labels; upgrade all of them',
} as const;

type Method = keyof typeof refusals;
type Request<Name extends Method> = Parameters<Api[Name]>[0];
type Response<Name extends Method> = Awaited<ReturnType<Api[Name]>>;

const nodeListTimeoutMs = 2000;

/**
 * Whether a call failed because a manager is too old for the method. The versions are read only after a failure, so up-to-date clusters
 * make no extra call.
 */
async function isTooOld(
  { api }: Managers,
  service: 'Control' | 'Telemetry',
  method: string,
  error: unknown,
): Promise<boolean> {
  if (toAppError(error).code !== 'unsupported') return false;
  const { methodRefusal } = await import('../../proto/gate/feature-gate.ts');
  const objects = await listAll((page) => api.list(page, { timeoutMs: nodeListTimeoutMs }), { kind: 'NODE' }).catch(
    () => [],
  );
  const nodes = objects.flatMap(({ node }) => node ?? []);
  // If the versions are unknown, as without a quorum, take the `unsupported` error to mean that the manager is too old.
  if (!nodes.some((node) => versionOf(node) > 0)) return true;
  return methodRefusal(service, method.charAt(0).toUpperCase() + method.slice(1), nodes) !== undefined;
}

/** Calls a Control method, and returns undefined if the managers are too old for it. */
export async function callIfSupported<Name extends Method>(
  managers: Managers,
  method: Name,
  request: Request<Name>,
): Promise<Response<Name> | undefined> {
  try {
    return (await managers.call<unknown>((api, options) => api[method](request, options))) as Response<Name>;
  } catch (error) {
    if (await isTooOld(managers, 'Control', method, error)) return undefined;
    throw error;
  }
}

/** Calls a Control method, and throws an error that asks for an upgrade if the managers are too old for it. */
export async function callOrRefuse<Name extends Method>(
  managers: Managers,
  method: Name,
  request: Request<Name>,
): Promise<Response<Name>> {
  const response = await callIfSupported(managers, method, request);
  if (response === undefined) throw new AppError('unsupported', refusals[method]);
  return response;
}

/**
 * Rethrows the error of a Telemetry call, or throws one that asks for an upgrade if the manager is too old. All Telemetry methods need the
 * same version, so one stands for all.
 */
export async function explainTelemetryError(managers: Managers, error: unknown): Promise<never> {
  throw (await isTooOld(managers, 'Telemetry', 'readFlows', error))
    ? new AppError('unsupported', noTelemetry, error)
    : error;
}
