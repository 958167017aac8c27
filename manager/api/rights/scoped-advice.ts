/** Adapts the advice of the health list, which is written for admins, to a credential that is limited to stacks. */
import type { OpenProblemInput } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import { commandOf, suggest } from '../../../proto/model/health/remedy.ts';
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import type { View } from '../../store/index.ts';
import { replacementRefusals } from './request-refusals.ts';

/** Returns the entry with a command that the scope allows. The remedy keeps only its kind, because names are concealed only in sentences. */
export function withAllowedAdvice(view: View, scope: CredentialScope, entry: OpenProblemInput): OpenProblemInput {
  const allowed = withAllowedRotation(view, scope, withoutNetworkCommand(view, entry));
  const { kind = '', losesData = false } = { ...allowed.remedy };
  return { ...allowed, remedy: { kind, losesData } };
}

/** The network commands read the whole cluster, so the reader gets the service's log instead. */
function withoutNetworkCommand(view: View, entry: OpenProblemInput): OpenProblemInput {
  const { object = '', remedy: own, cause, command } = entry;
  if (own?.kind?.startsWith('network ') !== true || view.byName('SERVICE', object) === undefined) return entry;
  const remedy = logsRemedy(object);
  return { ...entry, cause: `${cause}; an admin can run \`${command}\``, command: commandOf(remedy), remedy };
}

/** Leaves the undoing of a rotation to an admin if the scope does not allow it, as for a granted secret, and suggests a look at the tasks. */
function withAllowedRotation(view: View, scope: CredentialScope, entry: OpenProblemInput): OpenProblemInput {
  const { kind: remedyKind, args = [] } = { ...entry.remedy };
  if (remedyKind !== 'secret rotate' && remedyKind !== 'config rotate') return entry;
  const [kind, name] = [remedyKind === 'secret rotate' ? 'SECRET' : 'CONFIG', args.at(-1) ?? ''] as const;
  const stored = view.byName(kind, name);
  if (stored === undefined || replacementRefusals(view, scope, kind, stored).length === 0) return entry;
  // Only the entry of a service's failed update suggests a rotation.
  const remedy = suggest('service ps', '--no-trunc', entry.object ?? '');
  const cause = `${entry.cause}; only an admin can undo the rotation of ${kind.toLowerCase()} ${name}`;
  return { ...entry, cause, command: commandOf(remedy), remedy };
}
