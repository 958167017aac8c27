import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MountInput } from '../../../proto/gen/tallship/v1/Mount.ts';
import { loadText } from './testing/load-text.ts';

function mountsOf(source: string, PWD = '/project'): MountInput[] {
  const volumes = [`${source}:/short:ro`, { type: 'bind', source, target: '/long' }];
  const variables = { PWD, PWD_COPY: PWD };
  const result = loadText(JSON.stringify({ services: { web: { image: 'x', volumes } } }), { variables });
  assert.ok(result.ok);
  return result.project.services[0]?.spec.task?.container?.mounts ?? [];
}

test('a bind source that $PWD puts inside the project is a project file', () => {
  for (const source of ['${PWD}/x', '$PWD/x', '${PWD:-.}/x', '$PWD/a/../x'])
    assert.deepEqual(mountsOf(source), mountsOf('./x'), source);
  assert.deepEqual(mountsOf('$PWD'), mountsOf('.'));
  assert.deepEqual(mountsOf('$PWD/x', '/project/sub'), mountsOf('./sub/x'));
});

test("other absolute sources are the node's own", () => {
  for (const mounts of [
    mountsOf('/project/x'),
    mountsOf('$PWD_COPY/x'),
    mountsOf('$PWD/../x'),
    mountsOf('$PWD/x', '/project2'),
  ])
    assert.deepEqual(
      mounts.map(({ project }) => project),
      [undefined, undefined],
    );
});
