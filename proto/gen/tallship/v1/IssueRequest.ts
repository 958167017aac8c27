// @ts-nocheck
// Original file: ca.proto

import type { AvailabilityInput as _tallship_v1_AvailabilityInput, Availability as _tallship_v1_Availability } from '../../tallship/v1/Availability.ts';

export interface IssueRequestInput {
  /**
   * PEM.
   */
  'signingRequest'?: (string);
  /**
   * Empty for renewals.
   */
  'token'?: (string);
  /**
   * First join only.
   */
  'availability'?: (_tallship_v1_AvailabilityInput);
  /**
   * Renewals: the current certificate (PEM), even if expired, and its key's SHA-256 signature of `signing_request`.
   */
  'previousCertificate'?: (string);
  'proof'?: (Buffer | Uint8Array | string);
  /**
   * The same signature by the node's last few keys, in case the managers have not recorded its current one.
   */
  'earlierProofs'?: (Buffer | Uint8Array | string)[];
  /**
   * First join only: the node's storage format. Version 1 sends none.
   */
  'formatVersion'?: (number);
  /**
   * First join only: why the node cannot be a manager. A manager token is refused with this message.
   */
  'managerRefusal'?: (string);
}

export interface IssueRequest {
  /**
   * PEM.
   */
  'signingRequest': (string);
  /**
   * Empty for renewals.
   */
  'token': (string);
  /**
   * First join only.
   */
  'availability': (_tallship_v1_Availability);
  /**
   * Renewals: the current certificate (PEM), even if expired, and its key's SHA-256 signature of `signing_request`.
   */
  'previousCertificate': (string);
  'proof': (Buffer);
  /**
   * The same signature by the node's last few keys, in case the managers have not recorded its current one.
   */
  'earlierProofs': (Buffer)[];
  /**
   * First join only: the node's storage format. Version 1 sends none.
   */
  'formatVersion'?: (number);
  /**
   * First join only: why the node cannot be a manager. A manager token is refused with this message.
   */
  'managerRefusal'?: (string);
}
