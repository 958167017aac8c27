// @ts-nocheck
// Original file: stacks.proto

import type { StackRevisionInput as _tallship_v1_StackRevisionInput, StackRevision as _tallship_v1_StackRevision } from '../../tallship/v1/StackRevision.ts';
import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from '../../tallship/v1/NetworkSpec.ts';
import type { DeployInputsInput as _tallship_v1_DeployInputsInput, DeployInputs as _tallship_v1_DeployInputs } from '../../tallship/v1/DeployInputs.ts';
import type { LineageInput as _tallship_v1_LineageInput, Lineage as _tallship_v1_Lineage } from '../../tallship/v1/Lineage.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A stack revision with its full specs, as a stored object. Its ID is `STACK/NUMBER`.
 */
export interface RevisionInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'stack'?: (string);
  /**
   * The revision's summary, without the fields that are derived from the specs.
   */
  'summary'?: (_tallship_v1_StackRevisionInput);
  /**
   * The specs of the services, sorted by name. They refer to other objects by name, so that the references still resolve after an object
   * was removed and created again.
   */
  'services'?: (_tallship_v1_ServiceSpecInput)[];
  /**
   * The stack's own networks that the services use.
   */
  'networks'?: (_tallship_v1_NetworkSpecInput)[];
  /**
   * The inputs of the revision's deploy. A rollback to this revision copies them back to the Stack.
   */
  'inputs'?: (_tallship_v1_DeployInputsInput);
  /**
   * The services that others wait for with `service_completed_successfully`. A rollback to this revision waits until they have completed.
   */
  'awaitedJobs'?: (string)[];
  /**
   * If this revision runs the old images on data that failed or rolled back releases have left: the revision whose checkpoint predates
   * those releases. A revision can be healthy on damaged data, so that one and its checkpoint are kept while this one is the last healthy
   * revision.
   */
  'beforeFailures'?: (number);
  /**
   * manager/volumes/legacy/lineage.ts infers it if it is absent.
   */
  'lineage'?: (_tallship_v1_LineageInput);
  /**
   * By service name, the replica counts other than 0 that scaling had set when the stack left this revision.
   */
  'scaledReplicas'?: ({[key: string]: number});
}

/**
 * A stack revision with its full specs, as a stored object. Its ID is `STACK/NUMBER`.
 */
export interface Revision {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'stack': (string);
  /**
   * The revision's summary, without the fields that are derived from the specs.
   */
  'summary': (_tallship_v1_StackRevision);
  /**
   * The specs of the services, sorted by name. They refer to other objects by name, so that the references still resolve after an object
   * was removed and created again.
   */
  'services': (_tallship_v1_ServiceSpec)[];
  /**
   * The stack's own networks that the services use.
   */
  'networks': (_tallship_v1_NetworkSpec)[];
  /**
   * The inputs of the revision's deploy. A rollback to this revision copies them back to the Stack.
   */
  'inputs'?: (_tallship_v1_DeployInputs);
  /**
   * The services that others wait for with `service_completed_successfully`. A rollback to this revision waits until they have completed.
   */
  'awaitedJobs': (string)[];
  /**
   * If this revision runs the old images on data that failed or rolled back releases have left: the revision whose checkpoint predates
   * those releases. A revision can be healthy on damaged data, so that one and its checkpoint are kept while this one is the last healthy
   * revision.
   */
  'beforeFailures'?: (number);
  /**
   * manager/volumes/legacy/lineage.ts infers it if it is absent.
   */
  'lineage'?: (_tallship_v1_Lineage);
  /**
   * By service name, the replica counts other than 0 that scaling had set when the stack left this revision.
   */
  'scaledReplicas': ({[key: string]: number});
}
