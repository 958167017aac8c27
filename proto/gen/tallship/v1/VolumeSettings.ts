// @ts-nocheck
// Original file: volume-settings.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The labels of a named volume that the cluster acts on. Unlike the labels on a node's disk, they can change.
 */
export interface VolumeSettingsInput {
  /**
   * The volume's name.
   */
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * Those in effect.
   */
  'labels'?: ({[key: string]: string});
  /**
   * What a service's mount declared last. Only a change of this overrides `volume update`.
   */
  'declared'?: ({[key: string]: string});
}

/**
 * The labels of a named volume that the cluster acts on. Unlike the labels on a node's disk, they can change.
 */
export interface VolumeSettings {
  /**
   * The volume's name.
   */
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * Those in effect.
   */
  'labels': ({[key: string]: string});
  /**
   * What a service's mount declared last. Only a change of this overrides `volume update`.
   */
  'declared': ({[key: string]: string});
}
