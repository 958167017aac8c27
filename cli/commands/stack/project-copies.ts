/**
 * Builds the notes that tell the user when a command acts on the nodes' copy of the project files, where Docker Compose would use the local
 * files.
 */
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';

function copiedMounts(specs: readonly ServiceSpec[]): Mount[] {
  return specs.flatMap(({ task }) => task.container.mounts).filter(({ project }) => project?.nodeId === '');
}

function namesOf(mounts: readonly Mount[]): string {
  return [...new Set(mounts.map(({ project }) => project?.key.replace(/^[^/]*/, '.')))].join(', ');
}

export function restartNote(specs: readonly ServiceSpec[]): string | undefined {
  const sent = copiedMounts(specs).filter(({ project }) => project?.digest !== '' && project?.seedOnly === false);
  if (sent.length === 0) return undefined;
  return `note: a restart keeps the deployed copy of ${namesOf(sent)}; if you have local edits, \`tsctl stack deploy\` sends them`;
}

export function runNote(spec: ServiceSpec): string | undefined {
  const writable = copiedMounts([spec]).filter(({ readOnly, project }) => !readOnly && project?.dataRoot !== '');
  if (writable.length === 0) return undefined;
  return `note: files written to ${namesOf(writable)} stay on the node; fetch them with \`tsctl stack cp\``;
}
