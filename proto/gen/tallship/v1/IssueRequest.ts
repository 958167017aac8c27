// @ts-nocheck
// Original file: ca.proto

import type { AvailabilityInput as _tallship_v1_AvailabilityInput, Availability as _tallship_v1_Availability } from '../../tallship/v1/Availability.ts';
import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface IssueRequestInput {
  /**
   * The certificate signing request, in PEM format.
   */
  'signingRequest'?: (string);
  /**
   * The join token. Empty for a renewal.
   */
  'token'?: (string);
  /**
   * The node's initial availability. It is used only when the node first joins.
   */
  'availability'?: (_tallship_v1_AvailabilityInput);
  /**
   * For a renewal, the node's current certificate (PEM), even if it has expired. `proof` is the SHA-256 signature of `signing_request` by
   * that certificate's key.
   */
  'previousCertificate'?: (string);
  'proof'?: (Buffer | Uint8Array | string);
  /**
   * Signatures like `proof` by the node's last few keys, in case the managers have not recorded its current key.
   */
  'earlierProofs'?: (Buffer | Uint8Array | string)[];
  /**
   * The node's format version, sent only when it first joins. A node of version 1 sends none.
   */
  'formatVersion'?: (number);
  /**
   * Why the node cannot be a manager, sent only when it first joins. A join with a manager token is then refused with this message.
   */
  'managerRefusal'?: (string);
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface IssueRequest {
  /**
   * The certificate signing request, in PEM format.
   */
  'signingRequest': (string);
  /**
   * The join token. Empty for a renewal.
   */
  'token': (string);
  /**
   * The node's initial availability. It is used only when the node first joins.
   */
  'availability': (_tallship_v1_Availability);
  /**
   * For a renewal, the node's current certificate (PEM), even if it has expired. `proof` is the SHA-256 signature of `signing_request` by
   * that certificate's key.
   */
  'previousCertificate': (string);
  'proof': (Buffer);
  /**
   * Signatures like `proof` by the node's last few keys, in case the managers have not recorded its current key.
   */
  'earlierProofs': (Buffer)[];
  /**
   * The node's format version, sent only when it first joins. A node of version 1 sends none.
   */
  'formatVersion'?: (number);
  /**
   * Why the node cannot be a manager, sent only when it first joins. A join with a manager token is then refused with this message.
   */
  'managerRefusal'?: (string);
  'seen'?: (_tallship_v1_SeenHistory);
}
