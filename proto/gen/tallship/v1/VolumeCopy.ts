// @ts-nocheck
// Original file: volumes.proto

import type { VolumeProtectionInput as _tallship_v1_VolumeProtectionInput, VolumeProtection as _tallship_v1_VolumeProtection } from '../../tallship/v1/VolumeProtection.ts';
import type { LeftoverInput as _tallship_v1_LeftoverInput, Leftover as _tallship_v1_Leftover } from '../../tallship/v1/Leftover.ts';
import type { ServiceNamesInput as _tallship_v1_ServiceNamesInput, ServiceNames as _tallship_v1_ServiceNames } from '../../tallship/v1/ServiceNames.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * One node's copy of a volume or bind directory.
 */
export interface VolumeCopyInput {
  'source'?: (string);
  'nodeId'?: (string);
  'hostname'?: (string);
  /**
   * The copy's status: `active`, `reserved`, `unassigned`, `unpinned`, `unavailable`, `missing`, `outdated`, `moving` or `stale`.
   */
  'status'?: (string);
  /**
   * Services whose tasks are pinned to this copy, including removed ones. ListVolumes leaves out those that now mount other data.
   */
  'services'?: (string)[];
  /**
   * ProjectSource.key, for a directory of a Compose project.
   */
  'projectKey'?: (string);
  /**
   * The value of Volume.generation. Absent if no service has used the source.
   */
  'generation'?: (number | string | Long);
  /**
   * The volume's access mode: `single-copy` or `copy-per-node`.
   */
  'accessMode'?: (string);
  'isDatabase'?: (boolean);
  /**
   * For an anonymous volume, where its service mounts it.
   */
  'anonymousTarget'?: (string);
  /**
   * The volume's replication status. Standby copies are listed here, and not as VolumeCopy entries, because no task can use them.
   */
  'protection'?: (_tallship_v1_VolumeProtectionInput);
  /**
   * The image that each service was last deployed with, by service name; see Claim.image.
   */
  'images'?: ({[key: string]: string});
  /**
   * The stack that owns the copy. Only ListVolumes sets it.
   */
  'stack'?: (string);
  /**
   * Present if no service needs the copy, and no operation is working on it. Only ListVolumes sets it.
   */
  'leftover'?: (_tallship_v1_LeftoverInput);
  /**
   * For an anonymous volume that is `unpinned`: the replica that it belongs to, as `SERVICE.SLOT`. Only ListVolumes sets it.
   */
  'replica'?: (string);
  /**
   * The services that hold their entry in `images` because they were imported; see Claim.is_held_by_import. Absent if there are none.
   */
  'heldByImport'?: (_tallship_v1_ServiceNamesInput);
  /**
   * Why services cannot use the copy, and the present ways out. Only ListVolumes sets it.
   */
  'problem'?: (string);
  /**
   * True for a project directory or file that any node can fill again from the deploy's files. Only ListVolumes sets it.
   */
  'isRefillable'?: (boolean);
}

/**
 * One node's copy of a volume or bind directory.
 */
export interface VolumeCopy {
  'source': (string);
  'nodeId': (string);
  'hostname': (string);
  /**
   * The copy's status: `active`, `reserved`, `unassigned`, `unpinned`, `unavailable`, `missing`, `outdated`, `moving` or `stale`.
   */
  'status': (string);
  /**
   * Services whose tasks are pinned to this copy, including removed ones. ListVolumes leaves out those that now mount other data.
   */
  'services': (string)[];
  /**
   * ProjectSource.key, for a directory of a Compose project.
   */
  'projectKey': (string);
  /**
   * The value of Volume.generation. Absent if no service has used the source.
   */
  'generation'?: (number);
  /**
   * The volume's access mode: `single-copy` or `copy-per-node`.
   */
  'accessMode'?: (string);
  'isDatabase'?: (boolean);
  /**
   * For an anonymous volume, where its service mounts it.
   */
  'anonymousTarget'?: (string);
  /**
   * The volume's replication status. Standby copies are listed here, and not as VolumeCopy entries, because no task can use them.
   */
  'protection'?: (_tallship_v1_VolumeProtection);
  /**
   * The image that each service was last deployed with, by service name; see Claim.image.
   */
  'images': ({[key: string]: string});
  /**
   * The stack that owns the copy. Only ListVolumes sets it.
   */
  'stack'?: (string);
  /**
   * Present if no service needs the copy, and no operation is working on it. Only ListVolumes sets it.
   */
  'leftover'?: (_tallship_v1_Leftover);
  /**
   * For an anonymous volume that is `unpinned`: the replica that it belongs to, as `SERVICE.SLOT`. Only ListVolumes sets it.
   */
  'replica'?: (string);
  /**
   * The services that hold their entry in `images` because they were imported; see Claim.is_held_by_import. Absent if there are none.
   */
  'heldByImport'?: (_tallship_v1_ServiceNames);
  /**
   * Why services cannot use the copy, and the present ways out. Only ListVolumes sets it.
   */
  'problem'?: (string);
  /**
   * True for a project directory or file that any node can fill again from the deploy's files. Only ListVolumes sets it.
   */
  'isRefillable'?: (boolean);
}
