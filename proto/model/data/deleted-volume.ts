/** An anonymous volume of a removed service, which its node keeps for a while. `GET /tallship/deleted-volumes` lists these. */
export interface DeletedVolume {
  /** The volume's name, which it also has again when it is restored. */
  readonly name: string;
  readonly service: string;
  readonly serviceId: string;
  /** The slot number of the replica that used the volume. */
  readonly slot: number;
  /** The path at which the service mounted the volume. */
  readonly target: string;
  /** Whether a move or a restore had left this copy behind. */
  readonly isStale?: boolean;
  readonly sizeBytes: number;
  /** When the volume was deleted, in RFC 3339 format. Agents before format version 5 do not record it. */
  readonly deletedAt?: string;
  /** When the node deletes the data for good, in RFC 3339 format. The time is postponed while the agent is not running. */
  readonly expiresAt: string;
}

export const deletedVolumesPath = '/tallship/deleted-volumes';
export const deletedVolumeDays = 7;
