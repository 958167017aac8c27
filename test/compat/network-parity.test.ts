/**
 * Runs one project under Debian's Docker Compose on one host, and under Tallship on two. What programs see must differ in exactly the ways
 * that the manual lists. Needs root.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import { eventually, waitLimitMs } from '../e2e/cluster.ts';
import { skip as withoutDocker } from './compose-parity/engines.ts';
import { differences } from './network-parity/differences.ts';
import { useEngines } from './network-parity/engines.ts';
import { observe, type Observations } from './network-parity/observe.ts';

const directory = join(import.meta.dirname, 'network-parity');
const probe = join(directory, 'image/bin/probe');

function withDifferences(underDocker: Observations): Observations {
  let seen = underDocker;
  for (const [subject, changes] of Object.entries(differences))
    for (const change of changes) {
      assert.notDeepEqual(change(seen), seen, `the difference "${subject}" has a part that applies to nothing`);
      seen = change(seen);
    }
  return seen;
}

describe("a container's network", { skip: withoutDocker || installOnDemand('docker-compose') }, () => {
  const servers = { h1: 'host', h2: 'outside', h3: 'host', [lab.routerName]: 'outside' };
  const { docker, tallship } = useEngines('network-parity', join(directory, 'compose.yaml'), servers);

  it('looks as it does under Compose, apart from the known differences', async () => {
    // On a busy machine, a probe can miss an answer.
    await eventually(
      'the observations agree',
      async () => {
        const [underDocker, underTallship] = await Promise.all([observe(docker, probe), observe(tallship, probe)]);
        const unanswered = Object.keys(underDocker).filter((key) => underDocker[key]?.length === 0);
        assert.deepEqual(unanswered, ['client: IPv6 routes', 'client: AAAA without IPv6', 'hidden: IPv6 routes']);
        const unreachable = Object.keys(underDocker).filter((key) => underDocker[key]?.includes('unreachable'));
        assert.deepEqual(unreachable, ['client: another network', 'hidden: outside']);
        assert.deepEqual(underTallship, withDifferences(underDocker));
        return true;
      },
      3 * waitLimitMs,
    );
  });
});

it('the manual lists the known differences', () => {
  const manual = readFileSync(join(import.meta.dirname, '../../deploy/docs/reference/networking.md'), 'utf8');
  const section = manual.split(/^#+ /m).find((text) => text.startsWith('Differences from Compose')) ?? '';
  const [, ...subjects] = [...section.matchAll(/^\| (.+?) \|/gm)].map(([, subject]) => subject);
  assert.deepEqual(subjects, Object.keys(differences));
});
