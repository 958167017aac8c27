// @ts-nocheck
// Original file: previews.proto

import type { Long } from '@grpc/proto-loader';

/**
 * What makes a deploy a preview. Each deploy of the preview states all of it again.
 */
export interface PreviewSettingsInput {
  /**
   * The preview is the stack `ORIGINAL-NAME`.
   */
  'original'?: (string);
  'name'?: (string);
  /**
   * Counted from this deploy.
   */
  'ttlMs'?: (number | string | Long);
  'allowsOutbound'?: (boolean);
  /**
   * Its routes need no password.
   */
  'isPublic'?: (boolean);
  /**
   * The secret that was given in place of a generated password. The next deploy repeats it unless it is given another.
   */
  'passwordSecret'?: (string);
}

/**
 * What makes a deploy a preview. Each deploy of the preview states all of it again.
 */
export interface PreviewSettings {
  /**
   * The preview is the stack `ORIGINAL-NAME`.
   */
  'original': (string);
  'name': (string);
  /**
   * Counted from this deploy.
   */
  'ttlMs': (number);
  'allowsOutbound': (boolean);
  /**
   * Its routes need no password.
   */
  'isPublic': (boolean);
  /**
   * The secret that was given in place of a generated password. The next deploy repeats it unless it is given another.
   */
  'passwordSecret'?: (string);
}
