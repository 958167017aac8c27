import type { ApiEvent, EventHub } from '../event-hub.ts';
import { withComposeLabels, type Labels, type RemoteContainer } from './documents.ts';

const pastMax = 256;

/** This node's events, merged with those of other nodes' task containers. */
export class TaskEvents {
  readonly past: ApiEvent[] = [];
  readonly #listeners = new Set<(event: ApiEvent) => void>();

  constructor(local: Pick<EventHub, 'subscribe'>) {
    local.subscribe((event) => this.#publish(event));
  }

  subscribe(listener: (event: ApiEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  readonly emitRemote = (Action: string, { summary }: RemoteContainer, attributes: Labels = {}): void => {
    const Attributes = {
      ...summary.Labels,
      image: summary.Image,
      name: summary.Names[0]?.slice(1) ?? '',
      ...attributes,
    };
    const ms = Date.now();
    this.#publish({
      Type: 'container',
      Action,
      Actor: { ID: summary.Id, Attributes },
      scope: 'local',
      time: Math.floor(ms / 1000),
      timeNano: ms * 1e6,
    });
  };

  #publish(source: ApiEvent): void {
    const event = { ...source, Actor: { ...source.Actor, Attributes: withComposeLabels(source.Actor.Attributes) } };
    if (this.past.push(event) > pastMax) this.past.shift();
    for (const listener of this.#listeners) listener(event);
  }
}
