// @ts-nocheck
// Original file: control.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A point between two lines of a task's log. The empty cursor is the beginning.
 */
export interface LogCursorInput {
  /**
   * Of the line before it. Only `at_ms` is set if that line came from an agent that predates positions.
   */
  'position'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * How far each stream has been consumed: one may be in the middle of a line when the other ends one.
   */
  'stdout'?: (string);
  'stderr'?: (string);
}

/**
 * A point between two lines of a task's log. The empty cursor is the beginning.
 */
export interface LogCursor {
  /**
   * Of the line before it. Only `at_ms` is set if that line came from an agent that predates positions.
   */
  'position': (string);
  'atMs': (number);
  /**
   * How far each stream has been consumed: one may be in the middle of a line when the other ends one.
   */
  'stdout': (string);
  'stderr': (string);
}
