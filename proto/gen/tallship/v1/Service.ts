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
import type { ReleaseBaselineInput as _tallship_v1_ReleaseBaselineInput, ReleaseBaseline as _tallship_v1_ReleaseBaseline } from '../../tallship/v1/ReleaseBaseline.ts';
import type { LastBaselineInput as _tallship_v1_LastBaselineInput, LastBaseline as _tallship_v1_LastBaseline } from '../../tallship/v1/LastBaseline.ts';
import type { StackImportInput as _tallship_v1_StackImportInput, StackImport as _tallship_v1_StackImport } from '../../tallship/v1/StackImport.ts';
import type { FailedReleasesInput as _tallship_v1_FailedReleasesInput, FailedReleases as _tallship_v1_FailedReleases } from '../../tallship/v1/FailedReleases.ts';
import type { StackBaselineInput as _tallship_v1_StackBaselineInput, StackBaseline as _tallship_v1_StackBaseline } from '../../tallship/v1/StackBaseline.ts';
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
   * The service's virtual IPs, one for each network and address family. The allocator writes them.
   */
  'virtualAddresses'?: (_tallship_v1_VirtualAddressInput)[];
  /**
   * The spec's ports, with the allocated number filled in wherever the spec leaves the published port open.
   */
  'ports'?: (_tallship_v1_PublishedPortInput)[];
  /**
   * Set by `service rm`: the tasks are shut down, then the object is deleted.
   */
  'removing'?: (boolean);
  /**
   * For a job with a schedule (label `tallship.schedule`): the next run begins at the first scheduled time after this one.
   */
  'scheduledAtMs'?: (number | string | Long);
  /**
   * True if a scheduled job's spec is newer than its last run, so no task of that spec has started yet.
   */
  'waits'?: (boolean);
  /**
   * The options that the store parses from `spec.labels`. Absent if the labels set no option. The control API leaves this field out.
   */
  'options'?: (_tallship_v1_ServiceOptionsInput);
  /**
   * The service's task counts. They are never stored, and are set only in a list that asks for them.
   */
  'taskCounts'?: (_tallship_v1_TaskCountsInput);
  /**
   * Why the service still lacks a port, a virtual IP or the address of a proxy. It is never stored, and is set only in a watch with
   * `service_ids`, which sends the service again when only this field has changed.
   */
  'unallocated'?: (string);
  /**
   * The settings of earlier specs that the present spec lacks and that are still in force, oldest first.
   */
  'retained'?: (_tallship_v1_RetainedSettingsInput)[];
  /**
   * Routes that a deployment gave this service while another service had them. The other service keeps them for as long as it claims them.
   */
  'awaitedRoutes'?: (_tallship_v1_AwaitedRoutesInput);
  /**
   * What the new tasks of an update are compared with. It is set from the start of an update until an update or a rollback completes.
   */
  'baseline'?: (_tallship_v1_ReleaseBaselineInput);
  /**
   * What the last completed update was compared with. The health checks go on comparing the running release with it.
   */
  'lastBaseline'?: (_tallship_v1_LastBaselineInput);
  /**
   * Set until `stack import` has finished. The service's ingress ports are not published, its domains show the maintenance page, and its
   * volumes are not replicated.
   */
  'importing'?: (_tallship_v1_StackImportInput);
  /**
   * A release stays here until an update accepts it. The control API leaves this field out, because its digests cover secret values.
   */
  'failedReleases'?: (_tallship_v1_FailedReleasesInput);
  /**
   * Set for a service with a domain, if its stack has other services. The control API leaves it out, for the same reason.
   */
  'stackBaseline'?: (_tallship_v1_StackBaselineInput);
  /**
   * The replica count from before the service was scaled, which revisions record. It is set only while `spec.replicas` differs from it.
   * Scaling changes `spec.replicas` but not `spec_version`.
   */
  'declaredReplicas'?: (number);
  /**
   * The store version at which the service was last scaled. An update that is based on an older `version` has missed that change of the
   * count.
   */
  'scaledVersion'?: (number | string | Long);
  /**
   * The service's autoscaling status. The autoscaler writes it.
   */
  'autoscale'?: (_tallship_v1_AutoscaleStatusInput);
  /**
   * When `stack restart` or `stack start` last replaced the service's tasks. Writing it gives the service an event that names the actor.
   */
  'restartedAtMs'?: (number | string | Long);
  /**
   * When a restore last gave the failed service a new start. Its update completes once all its tasks work again, even if it was paused.
   */
  'restoredAtMs'?: (number | string | Long);
  /**
   * Set by `stack stop`. A stopped service runs no task, but keeps its spec, slots, addresses and ports.
   */
  'stopped'?: (boolean);
  /**
   * For a stopped service, the number of the stack's deployment that is to start it, or that ended before starting it.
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
   * The service's virtual IPs, one for each network and address family. The allocator writes them.
   */
  'virtualAddresses': (_tallship_v1_VirtualAddress)[];
  /**
   * The spec's ports, with the allocated number filled in wherever the spec leaves the published port open.
   */
  'ports': (_tallship_v1_PublishedPort)[];
  /**
   * Set by `service rm`: the tasks are shut down, then the object is deleted.
   */
  'removing': (boolean);
  /**
   * For a job with a schedule (label `tallship.schedule`): the next run begins at the first scheduled time after this one.
   */
  'scheduledAtMs': (number);
  /**
   * True if a scheduled job's spec is newer than its last run, so no task of that spec has started yet.
   */
  'waits': (boolean);
  /**
   * The options that the store parses from `spec.labels`. Absent if the labels set no option. The control API leaves this field out.
   */
  'options'?: (_tallship_v1_ServiceOptions);
  /**
   * The service's task counts. They are never stored, and are set only in a list that asks for them.
   */
  'taskCounts'?: (_tallship_v1_TaskCounts);
  /**
   * Why the service still lacks a port, a virtual IP or the address of a proxy. It is never stored, and is set only in a watch with
   * `service_ids`, which sends the service again when only this field has changed.
   */
  'unallocated'?: (string);
  /**
   * The settings of earlier specs that the present spec lacks and that are still in force, oldest first.
   */
  'retained': (_tallship_v1_RetainedSettings)[];
  /**
   * Routes that a deployment gave this service while another service had them. The other service keeps them for as long as it claims them.
   */
  'awaitedRoutes'?: (_tallship_v1_AwaitedRoutes);
  /**
   * What the new tasks of an update are compared with. It is set from the start of an update until an update or a rollback completes.
   */
  'baseline'?: (_tallship_v1_ReleaseBaseline);
  /**
   * What the last completed update was compared with. The health checks go on comparing the running release with it.
   */
  'lastBaseline'?: (_tallship_v1_LastBaseline);
  /**
   * Set until `stack import` has finished. The service's ingress ports are not published, its domains show the maintenance page, and its
   * volumes are not replicated.
   */
  'importing'?: (_tallship_v1_StackImport);
  /**
   * A release stays here until an update accepts it. The control API leaves this field out, because its digests cover secret values.
   */
  'failedReleases'?: (_tallship_v1_FailedReleases);
  /**
   * Set for a service with a domain, if its stack has other services. The control API leaves it out, for the same reason.
   */
  'stackBaseline'?: (_tallship_v1_StackBaseline);
  /**
   * The replica count from before the service was scaled, which revisions record. It is set only while `spec.replicas` differs from it.
   * Scaling changes `spec.replicas` but not `spec_version`.
   */
  'declaredReplicas'?: (number);
  /**
   * The store version at which the service was last scaled. An update that is based on an older `version` has missed that change of the
   * count.
   */
  'scaledVersion'?: (number);
  /**
   * The service's autoscaling status. The autoscaler writes it.
   */
  'autoscale'?: (_tallship_v1_AutoscaleStatus);
  /**
   * When `stack restart` or `stack start` last replaced the service's tasks. Writing it gives the service an event that names the actor.
   */
  'restartedAtMs'?: (number);
  /**
   * When a restore last gave the failed service a new start. Its update completes once all its tasks work again, even if it was paused.
   */
  'restoredAtMs'?: (number);
  /**
   * Set by `stack stop`. A stopped service runs no task, but keeps its spec, slots, addresses and ports.
   */
  'stopped'?: (boolean);
  /**
   * For a stopped service, the number of the stack's deployment that is to start it, or that ended before starting it.
   */
  'awaitedDeployment'?: (number);
}
