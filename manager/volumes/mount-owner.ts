import { optionsOf, type Task, type VolumeUser } from '../../proto/model/index.ts';

/** The fields of a task that decide what it mounts. */
export type MountOwner = Pick<Task, 'serviceId' | 'serviceName' | 'labels' | 'slot' | 'spec' | 'options' | 'nodeId'>;

/** Stands for a task that the slot would get. */
export function ownerOfSlot(user: VolumeUser, slot: number): MountOwner {
  const { name: serviceName, labels, task: spec } = user.spec;
  return { serviceId: user.id, serviceName, labels, slot, spec, options: optionsOf(user), nodeId: '' };
}
