// @ts-nocheck
// Original file: deployments.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * What a deployment expects of a service, to tell its own changes from those of others.
 */
export interface DeployedServiceInput {
  'id'?: (string);
  'name'?: (string);
  /**
   * As stored, without credentials.
   */
  'spec'?: (_tallship_v1_ServiceSpecInput);
  /**
   * For both, 0 stands for the version of the Deployment: it was written in the same transaction.
   */
  'specVersion'?: (number | string | Long);
  /**
   * Tasks that failed up to this store version do not count.
   */
  'sinceVersion'?: (number | string | Long);
}

/**
 * What a deployment expects of a service, to tell its own changes from those of others.
 */
export interface DeployedService {
  'id': (string);
  'name': (string);
  /**
   * As stored, without credentials.
   */
  'spec': (_tallship_v1_ServiceSpec);
  /**
   * For both, 0 stands for the version of the Deployment: it was written in the same transaction.
   */
  'specVersion': (number);
  /**
   * Tasks that failed up to this store version do not count.
   */
  'sinceVersion': (number);
}
