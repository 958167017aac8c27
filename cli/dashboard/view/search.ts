import { hostEntry, networkEntry, serviceEntry, taskEntry, type Entry } from './entries.ts';
import type { Model } from './model.ts';

/** The objects that contain every word of the query, with exact names first. */
export function search(model: Model, query: string): Entry[] {
  const text = query.trim().toLowerCase();
  const words = text.split(/\s+/);
  const matches = (id: string, ...fields: string[]): boolean =>
    words.every((word) => (word.length >= 6 && id.startsWith(word)) || fields.join(' ').toLowerCase().includes(word));
  const rank = ({ title }: Entry): number => (title.toLowerCase() === text ? 0 : 1);
  return [
    ...model.services
      .filter((one) => matches(one.id, one.name, one.image, one.ports, ...one.domains, ...one.labels))
      .map(serviceEntry),
    ...model.hosts.filter((one) => matches(one.id, one.name, one.address, ...one.labels)).map(hostEntry),
    ...model.networks.filter((one) => matches(one.id, one.name, ...one.subnets)).map(networkEntry),
    ...model.tasks
      .filter((one) => matches(one.id, one.name, ...one.addresses))
      .map((task) => taskEntry(model, task, 'service')),
  ].sort((a, b) => rank(a) - rank(b));
}
