import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { WatchAction } from '../../../proto/gen/tallship/v1/WatchAction.ts';
import type { WatchEvent } from '../../../proto/gen/tallship/v1/WatchEvent.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { EventLog } from './event-log.ts';

function service(action: WatchAction, id: string, version: number, replicas = 1): WatchEvent {
  const object = { service: { id, version, spec: { name: `s-${id}`, replicas } } };
  return decode('WatchEvent', encode('WatchEvent', { action, object, version }));
}

const caughtUp = decode('WatchEvent', encode('WatchEvent', { action: 'CAUGHT_UP' }));

function tell(cache: EventLog, events: readonly WatchEvent[]): string[] {
  return events
    .flatMap((event) => cache.take(event))
    .map(({ type, action, attributes }) => `${type} ${action} ${JSON.stringify(attributes)}`);
}

describe('events of the cluster', () => {
  it('report changes, not the initial state', () => {
    const cache = new EventLog();
    assert.deepEqual(tell(cache, [service('CREATED', 'a', 1), caughtUp]), []);
    assert.deepEqual(
      tell(cache, [service('CREATED', 'b', 2), service('UPDATED', 'a', 3, 2), service('REMOVED', 'b', 4)]),
      [
        'service create {"name":"s-b"}',
        'service update {"name":"s-a","replicas.old":"1","replicas.new":"2"}',
        'service remove {"name":"s-b"}',
      ],
    );
  });

  it('report a removal once, when and by whom it was requested', () => {
    const cache = new EventLog();
    tell(cache, [service('CREATED', 'a', 1), caughtUp]);
    const object = { service: { id: 'a', version: 2, removing: true, spec: { name: 's-a' } } };
    const marked = decode('WatchEvent', encode('WatchEvent', { action: 'UPDATED', object, actor: 'ci' }));
    assert.deepEqual(tell(cache, [marked]), ['service remove {"name":"s-a","tallship.actor":"ci"}']);
    assert.deepEqual(tell(cache, [marked, service('REMOVED', 'a', 3)]), []);
  });

  it('say why the autoscaler acted', () => {
    const cache = new EventLog();
    tell(cache, [service('CREATED', 'a', 1), caughtUp]);
    const updates = ['autoscaler', 'alice'].map((actor, at) => {
      const object = { service: { id: 'a', version: 2 + at, autoscale: { message: 'cpu was 90%' } } };
      return decode('WatchEvent', encode('WatchEvent', { action: 'UPDATED', object, actor }));
    });
    assert.deepEqual(
      updates.flatMap((update) => cache.take(update)).map(({ attributes }) => attributes['tallship.reason']),
      ['cpu was 90%', undefined],
    );
  });

  it('report missed changes once after a reconnect', () => {
    const cache = new EventLog();
    tell(cache, [service('CREATED', 'a', 1), service('CREATED', 'b', 1), caughtUp]);
    cache.restart();
    assert.deepEqual(tell(cache, [service('CREATED', 'a', 1), service('CREATED', 'c', 2), caughtUp]), [
      'service create {"name":"s-c"}',
      'service remove {"name":"s-b"}',
    ]);
  });
});
