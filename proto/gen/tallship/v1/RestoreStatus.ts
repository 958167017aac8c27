// @ts-nocheck
// Original file: restores.proto

import type { RestorePhaseInput as _tallship_v1_RestorePhaseInput, RestorePhase as _tallship_v1_RestorePhase } from '../../tallship/v1/RestorePhase.ts';
import type { RestoreItemInput as _tallship_v1_RestoreItemInput, RestoreItem as _tallship_v1_RestoreItem } from '../../tallship/v1/RestoreItem.ts';
import type { AnonymousMountInput as _tallship_v1_AnonymousMountInput, AnonymousMount as _tallship_v1_AnonymousMount } from '../../tallship/v1/AnonymousMount.ts';
import type { Long } from '@grpc/proto-loader';

export interface RestoreStatusInput {
  'id'?: (string);
  /**
   * What is restored, for display, such as `volume shop_db`, `stack shop as trial` or `the cluster`.
   */
  'subject'?: (string);
  'phase'?: (_tallship_v1_RestorePhaseInput);
  'error'?: (string);
  /**
   * The ID of the backup run that is restored. Empty for an undo.
   */
  'backupId'?: (string);
  'backupAtMs'?: (number | string | Long);
  'items'?: (_tallship_v1_RestoreItemInput)[];
  /**
   * The existing services that are stopped while their data is swapped.
   */
  'stoppedServices'?: (string)[];
  /**
   * The objects that the restore creates, such as `service shop_db` or `secret shop_password`.
   */
  'created'?: (string)[];
  /**
   * The stacks that the restore deploys.
   */
  'stacks'?: (string)[];
  'warnings'?: (string)[];
  /**
   * True once the restored copies have become the current ones. They stay current even if the restore fails later.
   */
  'isSwitched'?: (boolean);
  /**
   * True if the restore has ended, and its nodes have cleaned up or are down. This field is never stored.
   */
  'isSettled'?: (boolean);
  /**
   * Only in the answer to a dry run: the anonymous volumes that the backup lacks, and that would stay behind on a node that is up.
   */
  'leftBehind'?: (_tallship_v1_AnonymousMountInput)[];
  /**
   * A sentence for each volume that may need a dump which this restore does not load. The restore then counts as incomplete.
   */
  'unrestored'?: (string)[];
  /**
   * True if a user cancelled the restore. `error` says so too.
   */
  'isCancelled'?: (boolean);
  /**
   * Names the running job that must end before the restore stops the services. This field is never stored.
   */
  'jobWait'?: (string);
  /**
   * The failed services that get a new start on the restored data.
   */
  'retriedServices'?: (string)[];
  /**
   * For each job that the restore creates, a sentence that says whether it runs.
   */
  'jobs'?: (string)[];
  /**
   * For each standby copy that the restore has set aside, a sentence that names its volume. This field is never stored.
   */
  'keptStandbys'?: (string)[];
  /**
   * True if the restore is part of a deploy or rollback, so that only a rollback undoes it. This field is never stored.
   */
  'isOfDeployment'?: (boolean);
}

export interface RestoreStatus {
  'id': (string);
  /**
   * What is restored, for display, such as `volume shop_db`, `stack shop as trial` or `the cluster`.
   */
  'subject': (string);
  'phase': (_tallship_v1_RestorePhase);
  'error': (string);
  /**
   * The ID of the backup run that is restored. Empty for an undo.
   */
  'backupId': (string);
  'backupAtMs': (number);
  'items': (_tallship_v1_RestoreItem)[];
  /**
   * The existing services that are stopped while their data is swapped.
   */
  'stoppedServices': (string)[];
  /**
   * The objects that the restore creates, such as `service shop_db` or `secret shop_password`.
   */
  'created': (string)[];
  /**
   * The stacks that the restore deploys.
   */
  'stacks': (string)[];
  'warnings': (string)[];
  /**
   * True once the restored copies have become the current ones. They stay current even if the restore fails later.
   */
  'isSwitched': (boolean);
  /**
   * True if the restore has ended, and its nodes have cleaned up or are down. This field is never stored.
   */
  'isSettled': (boolean);
  /**
   * Only in the answer to a dry run: the anonymous volumes that the backup lacks, and that would stay behind on a node that is up.
   */
  'leftBehind': (_tallship_v1_AnonymousMount)[];
  /**
   * A sentence for each volume that may need a dump which this restore does not load. The restore then counts as incomplete.
   */
  'unrestored': (string)[];
  /**
   * True if a user cancelled the restore. `error` says so too.
   */
  'isCancelled'?: (boolean);
  /**
   * Names the running job that must end before the restore stops the services. This field is never stored.
   */
  'jobWait'?: (string);
  /**
   * The failed services that get a new start on the restored data.
   */
  'retriedServices': (string)[];
  /**
   * For each job that the restore creates, a sentence that says whether it runs.
   */
  'jobs': (string)[];
  /**
   * For each standby copy that the restore has set aside, a sentence that names its volume. This field is never stored.
   */
  'keptStandbys': (string)[];
  /**
   * True if the restore is part of a deploy or rollback, so that only a rollback undoes it. This field is never stored.
   */
  'isOfDeployment'?: (boolean);
}
