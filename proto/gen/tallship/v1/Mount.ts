// @ts-nocheck
// Original file: specs.proto

import type { MountTypeInput as _tallship_v1_MountTypeInput, MountType as _tallship_v1_MountType } from '../../tallship/v1/MountType.ts';
import type { ProjectSourceInput as _tallship_v1_ProjectSourceInput, ProjectSource as _tallship_v1_ProjectSource } from '../../tallship/v1/ProjectSource.ts';
import type { Long } from '@grpc/proto-loader';

export interface MountInput {
  'type'?: (_tallship_v1_MountTypeInput);
  /**
   * Volume name, host path, or empty (anonymous volume, tmpfs).
   */
  'source'?: (string);
  'target'?: (string);
  'readOnly'?: (boolean);
  /**
   * Binds: `rprivate`, `rshared`, …
   */
  'propagation'?: (string);
  /**
   * Binds: create the host path if it is missing.
   */
  'createHostPath'?: (boolean);
  /**
   * Volumes: do not fill a new volume from the image.
   */
  'noCopy'?: (boolean);
  /**
   * Of a volume or an image.
   */
  'subpath'?: (string);
  /**
   * Volumes that do not exist yet are made with these.
   */
  'volumeDriver'?: (string);
  'volumeOptions'?: ({[key: string]: string});
  'volumeLabels'?: ({[key: string]: string});
  'tmpfsSizeBytes'?: (number | string | Long);
  /**
   * 0: 01777.
   */
  'tmpfsMode'?: (number);
  /**
   * Other tmpfs mount options, such as `exec` or `uid=1000`.
   */
  'tmpfsOptions'?: (string)[];
  /**
   * Binds: leave out mounts below the source.
   */
  'nonRecursive'?: (boolean);
  /**
   * Binds: set when a Compose file gave the source as a relative path.
   */
  'project'?: (_tallship_v1_ProjectSourceInput);
}

export interface Mount {
  'type': (_tallship_v1_MountType);
  /**
   * Volume name, host path, or empty (anonymous volume, tmpfs).
   */
  'source': (string);
  'target': (string);
  'readOnly': (boolean);
  /**
   * Binds: `rprivate`, `rshared`, …
   */
  'propagation': (string);
  /**
   * Binds: create the host path if it is missing.
   */
  'createHostPath': (boolean);
  /**
   * Volumes: do not fill a new volume from the image.
   */
  'noCopy': (boolean);
  /**
   * Of a volume or an image.
   */
  'subpath': (string);
  /**
   * Volumes that do not exist yet are made with these.
   */
  'volumeDriver': (string);
  'volumeOptions': ({[key: string]: string});
  'volumeLabels': ({[key: string]: string});
  'tmpfsSizeBytes': (number);
  /**
   * 0: 01777.
   */
  'tmpfsMode': (number);
  /**
   * Other tmpfs mount options, such as `exec` or `uid=1000`.
   */
  'tmpfsOptions': (string)[];
  /**
   * Binds: leave out mounts below the source.
   */
  'nonRecursive': (boolean);
  /**
   * Binds: set when a Compose file gave the source as a relative path.
   */
  'project'?: (_tallship_v1_ProjectSource);
}
