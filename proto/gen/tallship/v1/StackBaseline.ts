// @ts-nocheck
// Original file: canary.proto

import type { ReleaseBaselineInput as _tallship_v1_ReleaseBaselineInput, ReleaseBaseline as _tallship_v1_ReleaseBaseline } from '../../tallship/v1/ReleaseBaseline.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * How a service's routes served visitors before the latest release of its stack, whichever service that has changed.
 */
export interface StackBaselineInput {
  /**
   * Its lists of routes are empty, because the deployment has those.
   */
  'baseline'?: (_tallship_v1_ReleaseBaselineInput);
  /**
   * A digest of each service that the stack had then. A service without one here has changed since.
   */
  'serviceReleases'?: (string)[];
  'atMs'?: (number | string | Long);
  /**
   * The IDs of the services that worked then. The baseline has the errors that any other service causes.
   */
  'workingIds'?: (string)[];
}

/**
 * How a service's routes served visitors before the latest release of its stack, whichever service that has changed.
 */
export interface StackBaseline {
  /**
   * Its lists of routes are empty, because the deployment has those.
   */
  'baseline': (_tallship_v1_ReleaseBaseline);
  /**
   * A digest of each service that the stack had then. A service without one here has changed since.
   */
  'serviceReleases': (string)[];
  'atMs': (number);
  /**
   * The IDs of the services that worked then. The baseline has the errors that any other service causes.
   */
  'workingIds': (string)[];
}
