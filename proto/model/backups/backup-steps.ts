/** The backup steps that the leader sends to agents. */
import type { BackupStepRequest as Request } from '../../gen/tallship/v1/BackupStepRequest.ts';
import type { BackupStepResponse } from '../../gen/tallship/v1/BackupStepResponse.ts';
import type { CaptureRequest as Capture } from '../../gen/tallship/v1/CaptureRequest.ts';
import type { DumpCommand } from '../../gen/tallship/v1/DumpCommand.ts';
import type { BackupRun, RepositoryKeys } from './backups.ts';
import type { Fields, StepProtocol } from '../data/steps.ts';

export type CaptureRequest = Fields<Capture, 'item' | 'freezeTimeoutMs' | 'parentId'> &
  Partial<Fields<Capture, 'projectPaths'>> & { readonly dump?: Fields<DumpCommand> };

type Action<Type, Name extends keyof Request = never> = { readonly action: Type } & Fields<Request, Name>;

export type RepositoryAction =
  | (Action<'init', 'mayCreate'> & Partial<Fields<Request, 'checksProtection'>>)
  /** Tests that this node can write to the backup repository. */
  | Action<'check'>
  /** Removes the repository locks that this node has left behind, and reports which content among `digests` the node holds. */
  | Action<'prepare', 'digests'>
  /** Sets altered packs aside, and rebuilds the repository's index if it does not match the stored files. */
  | Action<'repair', 'alteredPackIds'>
  /** Saves the requested items to the repository. Each item succeeds or fails independently. */
  | (Action<'save', 'runId'> & { readonly requests: readonly CaptureRequest[] })
  | (Action<'commit'> & { readonly run: BackupRun })
  /** Reads this cluster's backup manifests, except those in `knownManifestIds`. */
  | Action<'list', 'knownManifestIds'>
  /** Removes the runs in `runIds`, runs that never got a manifest, and snapshots that failed attempts added to the `latest` run. */
  | Action<'forget', 'runIds' | 'latest' | 'prune'>
  | Action<'verify', 'readPercent' | 'alteredPackIds'>;

export interface RepositoryAccess extends Fields<Request, 'clusterId' | 'repositoryId' | 'isLinked'> {
  readonly repository: RepositoryKeys;
}

export type BackupStep =
  | (RepositoryAction & RepositoryAccess)
  | Action<'serve', 'path'>
  /**
   * Writes, reads or removes a marker file in the directory. This shows whether nodes share one directory or have separate directories with
   * the same path.
   */
  | (Action<'probe', 'path' | 'token'> & { readonly mode: ProbeMode });

export type ProbeMode = 'write' | 'read' | 'remove';

export interface BackupReply extends Partial<Fields<BackupStepResponse>> {
  readonly found?: 'opened' | 'created' | 'missing' | 'foreign';
  readonly directory?: 'missing' | 'separate' | 'marked';
}

export const backupProtocol: StepProtocol<BackupStep, BackupReply> = {
  name: 'backup',
  step: {
    name: 'BackupStepRequest',
    pack: (step) => ({ ...step, type: step.action }),
    unpack: (message: { readonly type: string }) => ({ ...message, action: message.type }) as object as BackupStep,
  },
  reply: { name: 'BackupStepResponse' },
};
