import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProjectSourceInput } from '../../../proto/gen/tallship/v1/ProjectSource.ts';
import { withDefaults } from '../../client/defaults.ts';
import { restartNote, runNote } from './project-copies.ts';

const specOf = (project: ProjectSourceInput, readOnly = false) =>
  withDefaults('ServiceSpec', { task: { container: { mounts: [{ type: 'BIND', readOnly, project }] } } });

test('a restart names the project files that only a deploy sends', () => {
  const file = { key: 'shop/app.conf', digest: 'sha256:1' };
  assert.match(restartNote([specOf(file, true)]) ?? '', /deployed copy of \.\/app\.conf; if you have local edits/);
  assert.equal(restartNote([specOf({ ...file, nodeId: 'here' }), specOf({ ...file, seedOnly: true })]), undefined);
});

test('a one-off command names the directories whose files stay on the node', () => {
  const directory = { key: 'shop/out', dataRoot: '/projects/shop/out' };
  assert.match(runNote(specOf(directory)) ?? '', /written to \.\/out stay on the node/);
  assert.equal(runNote(specOf({ ...directory, nodeId: 'here' })) ?? runNote(specOf(directory, true)), undefined);
});
