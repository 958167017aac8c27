// @ts-nocheck
// Original file: previews.proto

import type { PreviewSettingsInput as _tallship_v1_PreviewSettingsInput, PreviewSettings as _tallship_v1_PreviewSettings } from '../../tallship/v1/PreviewSettings.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Stored in the Stack.
 */
export interface PreviewInput {
  'settings'?: (_tallship_v1_PreviewSettingsInput);
  /**
   * A PreviewList has 0 for a preview that does not expire; see `epoch`.
   */
  'expiresAtMs'?: (number | string | Long);
  /**
   * It has expired or was removed. The record stays until all of its data is deleted.
   */
  'isRemoving'?: (boolean);
  /**
   * Every domain that it has had. Their certificates are removed with it.
   */
  'hosts'?: (string)[];
  /**
   * The services that its removal has found. The nodes keep none of their anonymous volumes for `volume undelete`.
   */
  'removedServiceIds'?: (string)[];
  /**
   * The name of every service that it has had.
   */
  'services'?: (string)[];
  /**
   * The cluster's, at the last deploy. In another one it does not expire, because a later stack of its name may own the nodes' data.
   */
  'epoch'?: (number);
  /**
   * The stack whose data it has started with. Set once the clones are complete.
   */
  'dataFrom'?: (string);
}

/**
 * Stored in the Stack.
 */
export interface Preview {
  'settings': (_tallship_v1_PreviewSettings);
  /**
   * A PreviewList has 0 for a preview that does not expire; see `epoch`.
   */
  'expiresAtMs': (number);
  /**
   * It has expired or was removed. The record stays until all of its data is deleted.
   */
  'isRemoving': (boolean);
  /**
   * Every domain that it has had. Their certificates are removed with it.
   */
  'hosts': (string)[];
  /**
   * The services that its removal has found. The nodes keep none of their anonymous volumes for `volume undelete`.
   */
  'removedServiceIds': (string)[];
  /**
   * The name of every service that it has had.
   */
  'services': (string)[];
  /**
   * The cluster's, at the last deploy. In another one it does not expire, because a later stack of its name may own the nodes' data.
   */
  'epoch': (number);
  /**
   * The stack whose data it has started with. Set once the clones are complete.
   */
  'dataFrom'?: (string);
}
