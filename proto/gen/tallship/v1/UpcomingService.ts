// @ts-nocheck
// Original file: volumes.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A deploy writes services in `depends_on` order. This announces one that it has not written yet.
 */
export interface UpcomingServiceInput {
  /**
   * The service's name.
   */
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'stack'?: (string);
  /**
   * Only the fields that affect placement.
   */
  'spec'?: (_tallship_v1_ServiceSpecInput);
  /**
   * A spec stored after this version of the store supersedes the announcement.
   */
  'announcedVersion'?: (number | string | Long);
  /**
   * Covers a deploy that was interrupted.
   */
  'expiresAtMs'?: (number | string | Long);
}

/**
 * A deploy writes services in `depends_on` order. This announces one that it has not written yet.
 */
export interface UpcomingService {
  /**
   * The service's name.
   */
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'stack': (string);
  /**
   * Only the fields that affect placement.
   */
  'spec': (_tallship_v1_ServiceSpec);
  /**
   * A spec stored after this version of the store supersedes the announcement.
   */
  'announcedVersion': (number);
  /**
   * Covers a deploy that was interrupted.
   */
  'expiresAtMs': (number);
}
