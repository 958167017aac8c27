// @ts-nocheck
// Original file: departures.proto

import type { VolumeCopyInput as _tallship_v1_VolumeCopyInput, VolumeCopy as _tallship_v1_VolumeCopy } from '../../tallship/v1/VolumeCopy.ts';
import type { UnpinnedVolumeInput as _tallship_v1_UnpinnedVolumeInput, UnpinnedVolume as _tallship_v1_UnpinnedVolume } from '../../tallship/v1/UnpinnedVolume.ts';

/**
 * What the cluster would lose without one node.
 */
export interface DepartureInput {
  /**
   * The volumes and directories of which the node has the only current copy, including data that was set aside.
   */
  'onlyCopies'?: (_tallship_v1_VolumeCopyInput)[];
  /**
   * The names of the node's other volumes that the managers know, such as stale copies.
   */
  'spareSources'?: (string)[];
  /**
   * A description of each standby or stale copy on the node whose volume no other node can serve.
   */
  'lastSpares'?: (string)[];
  /**
   * The path of the backup directory, if only this node has it.
   */
  'backupDirectory'?: (string);
  /**
   * The floating IPs that the node holds.
   */
  'floatingIps'?: (string)[];
  /**
   * Why a volume or directory that services use could not be moved to any other node, by its name.
   */
  'moveRefusals'?: ({[key: string]: string});
  /**
   * The replicated services with a task on the node that no other node could run.
   */
  'strandedServices'?: (string)[];
  /**
   * The volumes whose failover waits for the node's stopped agent. Removing the node lets them fail over without their last writes.
   */
  'unsentSources'?: (string)[];
  /**
   * True if the managers survive the failure of one of them only with this node's vote.
   */
  'isThirdVoter'?: (boolean);
  /**
   * The anonymous volumes with files for which no task would wait. Their tasks would start elsewhere with empty ones.
   */
  'unpinned'?: (_tallship_v1_UnpinnedVolumeInput)[];
  /**
   * The names of the volumes that the node has last reported as empty or disposable.
   */
  'expendableSources'?: (string)[];
  /**
   * The volumes and directories whose copy on the node may have writes that the current copy lacks, as after a restore or a failover.
   */
  'divergedSources'?: (string)[];
  /**
   * By volume or directory: a warning that its checkpoints would not follow it, or its task, to another node.
   */
  'checkpointWarnings'?: ({[key: string]: string});
}

/**
 * What the cluster would lose without one node.
 */
export interface Departure {
  /**
   * The volumes and directories of which the node has the only current copy, including data that was set aside.
   */
  'onlyCopies': (_tallship_v1_VolumeCopy)[];
  /**
   * The names of the node's other volumes that the managers know, such as stale copies.
   */
  'spareSources': (string)[];
  /**
   * A description of each standby or stale copy on the node whose volume no other node can serve.
   */
  'lastSpares': (string)[];
  /**
   * The path of the backup directory, if only this node has it.
   */
  'backupDirectory': (string);
  /**
   * The floating IPs that the node holds.
   */
  'floatingIps': (string)[];
  /**
   * Why a volume or directory that services use could not be moved to any other node, by its name.
   */
  'moveRefusals': ({[key: string]: string});
  /**
   * The replicated services with a task on the node that no other node could run.
   */
  'strandedServices': (string)[];
  /**
   * The volumes whose failover waits for the node's stopped agent. Removing the node lets them fail over without their last writes.
   */
  'unsentSources': (string)[];
  /**
   * True if the managers survive the failure of one of them only with this node's vote.
   */
  'isThirdVoter': (boolean);
  /**
   * The anonymous volumes with files for which no task would wait. Their tasks would start elsewhere with empty ones.
   */
  'unpinned': (_tallship_v1_UnpinnedVolume)[];
  /**
   * The names of the volumes that the node has last reported as empty or disposable.
   */
  'expendableSources': (string)[];
  /**
   * The volumes and directories whose copy on the node may have writes that the current copy lacks, as after a restore or a failover.
   */
  'divergedSources': (string)[];
  /**
   * By volume or directory: a warning that its checkpoints would not follow it, or its task, to another node.
   */
  'checkpointWarnings': ({[key: string]: string});
}
