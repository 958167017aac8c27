import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { DumpEnd } from '../../gen/tallship/v1/DumpEnd.ts';
import { decode, encode } from '../../rpc/index.ts';
import { isMajorUpgrade } from './database-upgrades.ts';
import { obstaclesTo } from './upgrade-obstacles.ts';

const end = (image: string): DumpEnd =>
  decode('DumpEnd', encode('DumpEnd', { spec: { task: { container: { image } } } }));

it('an upgrade is major only if the tags of a known database say so', () => {
  const isMajor = (pair: string): boolean => {
    const [old = '', next = ''] = pair.split(' ');
    return isMajorUpgrade(end(old).spec, end(next).spec);
  };
  const major = [
    'postgres:9.6 postgres:17',
    'postgis/postgis:13-3.1 postgis/postgis:17-3.5',
    'mysql:8.0 mysql:8.4',
    'mongo:6 mongo:7',
  ];
  const others = [
    'postgres:17.1 postgres:17-alpine',
    'postgres:17 postgres',
    'mysql:8 mysql:8.4',
    'redis:7.2 redis:7.4',
    'app:1 app:2',
  ];
  assert.deepEqual([...major, ...others].filter(isMajor), major);
});

it('TimescaleDB needs a tag that names the version of its data', () => {
  const obstacles = (image: string): string =>
    obstaclesTo(
      { from: end('timescale/timescaledb:latest-pg14'), to: end(image) },
      'extension timescaledb 2.17.2\n',
    ).join();
  for (const image of ['timescale/timescaledb:2.17.2-pg17', 'timescale/timescaledb-ha:pg17.2-ts2.17.2'])
    assert.equal(obstacles(image), '');
  for (const image of ['timescale/timescaledb:2.18.0-pg17', 'timescale/timescaledb:latest-pg17'])
    assert.match(obstacles(image), /only a dump of its own version, and the data has 2\.17\.2/);
});
