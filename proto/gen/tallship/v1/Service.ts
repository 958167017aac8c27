// @ts-nocheck
// Original file: objects.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { UpdateStatusInput as _tallship_v1_UpdateStatusInput, UpdateStatus as _tallship_v1_UpdateStatus } from '../../tallship/v1/UpdateStatus.ts';
import type { VirtualAddressInput as _tallship_v1_VirtualAddressInput, VirtualAddress as _tallship_v1_VirtualAddress } from '../../tallship/v1/VirtualAddress.ts';
import type { PublishedPortInput as _tallship_v1_PublishedPortInput, PublishedPort as _tallship_v1_PublishedPort } from '../../tallship/v1/PublishedPort.ts';
import type { ServiceOptionsInput as _tallship_v1_ServiceOptionsInput, ServiceOptions as _tallship_v1_ServiceOptions } from '../../tallship/v1/ServiceOptions.ts';
import type { TaskCountsInput as _tallship_v1_TaskCountsInput, TaskCounts as _tallship_v1_TaskCounts } from '../../tallship/v1/TaskCounts.ts';
import type { RetainedSettingsInput as _tallship_v1_RetainedSettingsInput, RetainedSettings as _tallship_v1_RetainedSettings } from '../../tallship/v1/RetainedSettings.ts';
import type { AwaitedRoutesInput as _tallship_v1_AwaitedRoutesInput, AwaitedRoutes as _tallship_v1_AwaitedRoutes } from '../../tallship/v1/AwaitedRoutes.ts';
import type { AutoscaleStatusInput as _tallship_v1_AutoscaleStatusInput, AutoscaleStatus as _tallship_v1_AutoscaleStatus } from '../../tallship/v1/AutoscaleStatus.ts';
import type { Long } from '@grpc/proto-loader';

export interface ServiceInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_ServiceSpecInput);
  /**
   * The store's version when `spec` was last written: tasks made from it carry the same number.
   */
  'specVersion'?: (number | string | Long);
  'previousSpec'?: (_tallship_v1_ServiceSpecInput);
  'update'?: (_tallship_v1_UpdateStatusInput);
  /**
   * Written by the allocator: one address per network and family.
   */
  'virtualAddresses'?: (_tallship_v1_VirtualAddressInput)[];
  /**
   * The spec's ports with the published ones filled in.
   */
  'ports'?: (_tallship_v1_PublishedPortInput)[];
  /**
   * Set by `service rm`: the tasks are shut down, then the object is deleted.
   */
  'removing'?: (boolean);
  /**
   * Jobs with a schedule (label `tallship.schedule`): the next run begins at its first time after this.
   */
  'scheduledAtMs'?: (number | string | Long);
  /**
   * The spec is newer than the last scheduled run, so none of its tasks has started.
   */
  'waits'?: (boolean);
  /**
   * Set by the store from `spec.labels`; absent if they set no option. The control API leaves it out.
   */
  'options'?: (_tallship_v1_ServiceOptionsInput);
  /**
   * Never stored; set in a list that asks for it.
   */
  'taskCounts'?: (_tallship_v1_TaskCountsInput);
  /**
   * What earlier specs had and the present one lacks, oldest first.
   */
  'retained'?: (_tallship_v1_RetainedSettingsInput)[];
  /**
   * Routes that a deployment gave it while another service had them. That service keeps them for as long as it claims them.
   */
  'awaitedRoutes'?: (_tallship_v1_AwaitedRoutesInput);
  /**
   * Scaling changes `spec.replicas` but not `spec_version`. While it differs, this is the count from before, which revisions record.
   */
  'declaredReplicas'?: (number);
  /**
   * An update that was made from an older `version` has missed a change of the count.
   */
  'scaledVersion'?: (number | string | Long);
  /**
   * Written by the autoscaler.
   */
  'autoscale'?: (_tallship_v1_AutoscaleStatusInput);
  /**
   * When `stack restart` or `start` last replaced tasks. Writing it gives the service an event with the actor.
   */
  'restartedAtMs'?: (number | string | Long);
  /**
   * Set by `stack stop`: it runs no task, but keeps its spec, slots, addresses and ports.
   */
  'stopped'?: (boolean);
  /**
   * While it is stopped: the number of the stack's deployment that is to start it, or that ended before it did.
   */
  'awaitedDeployment'?: (number);
}

export interface Service {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_ServiceSpec);
  /**
   * The store's version when `spec` was last written: tasks made from it carry the same number.
   */
  'specVersion': (number);
  'previousSpec'?: (_tallship_v1_ServiceSpec);
  'update': (_tallship_v1_UpdateStatus);
  /**
   * Written by the allocator: one address per network and family.
   */
  'virtualAddresses': (_tallship_v1_VirtualAddress)[];
  /**
   * The spec's ports with the published ones filled in.
   */
  'ports': (_tallship_v1_PublishedPort)[];
  /**
   * Set by `service rm`: the tasks are shut down, then the object is deleted.
   */
  'removing': (boolean);
  /**
   * Jobs with a schedule (label `tallship.schedule`): the next run begins at its first time after this.
   */
  'scheduledAtMs': (number);
  /**
   * The spec is newer than the last scheduled run, so none of its tasks has started.
   */
  'waits': (boolean);
  /**
   * Set by the store from `spec.labels`; absent if they set no option. The control API leaves it out.
   */
  'options'?: (_tallship_v1_ServiceOptions);
  /**
   * Never stored; set in a list that asks for it.
   */
  'taskCounts'?: (_tallship_v1_TaskCounts);
  /**
   * What earlier specs had and the present one lacks, oldest first.
   */
  'retained': (_tallship_v1_RetainedSettings)[];
  /**
   * Routes that a deployment gave it while another service had them. That service keeps them for as long as it claims them.
   */
  'awaitedRoutes'?: (_tallship_v1_AwaitedRoutes);
  /**
   * Scaling changes `spec.replicas` but not `spec_version`. While it differs, this is the count from before, which revisions record.
   */
  'declaredReplicas'?: (number);
  /**
   * An update that was made from an older `version` has missed a change of the count.
   */
  'scaledVersion'?: (number);
  /**
   * Written by the autoscaler.
   */
  'autoscale'?: (_tallship_v1_AutoscaleStatus);
  /**
   * When `stack restart` or `start` last replaced tasks. Writing it gives the service an event with the actor.
   */
  'restartedAtMs'?: (number);
  /**
   * Set by `stack stop`: it runs no task, but keeps its spec, slots, addresses and ports.
   */
  'stopped'?: (boolean);
  /**
   * While it is stopped: the number of the stack's deployment that is to start it, or that ended before it did.
   */
  'awaitedDeployment'?: (number);
}
