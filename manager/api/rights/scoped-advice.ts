/** Adapts the advice of the health list, which is written for admins, to a credential that is limited to stacks. */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { OpenProblemInput } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { View } from '../../store/index.ts';
import { replacementRefusals } from './request-refusals.ts';

/** Leaves the undoing of a rotation to an admin if the scope does not allow it, as for a granted secret, and suggests a look at the tasks. */
export function withAllowedAdvice(view: View, scope: CredentialScope, entry: OpenProblemInput): OpenProblemInput {
  const [command, noun, name = ''] = /^tsctl (secret|config) rotate --rollback (\S+)$/.exec(entry.command ?? '') ?? [];
  if (command === undefined) return entry;
  const kind = noun === 'secret' ? 'SECRET' : 'CONFIG';
  const stored = view.byName(kind, name);
  if (stored === undefined || replacementRefusals(view, scope, kind, stored).length === 0) return entry;
  const service = view.get('SERVICE', entry.serviceIds?.[0] ?? '');
  return {
    ...entry,
    cause: `${entry.cause}; only an admin can undo the rotation of ${noun} ${name}`,
    command: service
      ? tsctl('service', 'ps', '--no-trunc', service.spec.name)
      : tsctl('stack', 'ps', entry.stack ?? ''),
  };
}
