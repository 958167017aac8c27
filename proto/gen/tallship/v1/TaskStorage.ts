// @ts-nocheck
// Original file: volumes.proto

import type { CopyMarksInput as _tallship_v1_CopyMarksInput, CopyMarks as _tallship_v1_CopyMarks } from '../../tallship/v1/CopyMarks.ts';
import type { AnonymousVolumesInput as _tallship_v1_AnonymousVolumesInput, AnonymousVolumes as _tallship_v1_AnonymousVolumes } from '../../tallship/v1/AnonymousVolumes.ts';

/**
 * Written by the scheduler.
 */
export interface TaskStorageInput {
  /**
   * Sources that must already exist. The agent rejects the task rather than create them empty.
   */
  'required'?: (string)[];
  /**
   * The task cannot be placed while its predecessor runs, whatever the update order says.
   */
  'stopFirst'?: (boolean);
  /**
   * What the task starts without: anonymous volumes left on another node, or a missing read-only bind source.
   */
  'warning'?: (string);
  /**
   * Sources whose copy on this node was chosen with `volume adopt`. The agent accepts them even if they were moved away.
   */
  'adopted'?: (string)[];
  /**
   * The agent stores them before the task starts, and rejects the task if it knows that a copy was replaced since.
   */
  'marks'?: (_tallship_v1_CopyMarksInput);
  /**
   * The slot's anonymous volumes that have a record.
   */
  'anonymous'?: (_tallship_v1_AnonymousVolumesInput);
  /**
   * The task needs a lease whatever its outage policy, because one of its volumes fails over automatically.
   */
  'isFenced'?: (boolean);
}

/**
 * Written by the scheduler.
 */
export interface TaskStorage {
  /**
   * Sources that must already exist. The agent rejects the task rather than create them empty.
   */
  'required': (string)[];
  /**
   * The task cannot be placed while its predecessor runs, whatever the update order says.
   */
  'stopFirst': (boolean);
  /**
   * What the task starts without: anonymous volumes left on another node, or a missing read-only bind source.
   */
  'warning': (string);
  /**
   * Sources whose copy on this node was chosen with `volume adopt`. The agent accepts them even if they were moved away.
   */
  'adopted': (string)[];
  /**
   * The agent stores them before the task starts, and rejects the task if it knows that a copy was replaced since.
   */
  'marks'?: (_tallship_v1_CopyMarks);
  /**
   * The slot's anonymous volumes that have a record.
   */
  'anonymous'?: (_tallship_v1_AnonymousVolumes);
  /**
   * The task needs a lease whatever its outage policy, because one of its volumes fails over automatically.
   */
  'isFenced'?: (boolean);
}
