import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Feeds } from './feed-sender.ts';
import type { Feed } from './feed.ts';

/** Serves an agent that predates feeds: it takes plain lists, and fetches a network when it is sent a newer version. */
export class LegacySender {
  /** Whether a network had changed at the last `next`. */
  hasNewVersions = false;
  readonly #versions = new Map<string, number>();
  #nodesDigest: number | undefined;

  forget(networkId: string): void {
    this.#versions.delete(networkId);
  }

  next({ nodes, published, networks }: Feeds): AssignmentsInput {
    this.hasNewVersions = networks.filter((feed) => this.#advance(feed)).length > 0;
    const changes = this.#nodeChanges(nodes);
    if (!this.#advance(published)) return changes;
    return { ...changes, published: { services: published.list('published'), version: published.version } };
  }

  #advance({ name, version }: Feed): boolean {
    const isNew = this.#versions.get(name) !== version;
    this.#versions.set(name, version);
    return isNew;
  }

  #nodeChanges(feed: Feed): AssignmentsInput {
    const known = this.#nodesDigest;
    feed.seal();
    this.#nodesDigest = feed.sealed.digest;
    if (known === undefined) return { nodes: feed.list('nodes') };
    const ids = feed.idsSince(known);
    if (ids === undefined) throw new AppError('unavailable', 'the node fell too far behind and must reconnect');
    if (ids.length === 0) return {};
    return {
      nodes: ids.flatMap((id) => feed.get('nodes', id) ?? []),
      removedNodeIds: ids.filter((id) => feed.get('nodes', id) === undefined),
    };
  }
}
