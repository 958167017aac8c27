import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import { deniedKeys, grantableKeys, type SpecKind } from '../../../proto/model/rights/allowed-fields.ts';
import { isGranted } from '../../../proto/model/rights/rights.ts';
import type { View } from '../../store/index.ts';

/** The context in which a spec is authorized: the scope of the credential that writes it, and the stack that it is for. */
export interface Author {
  readonly view: View;
  readonly scope: CredentialScope;
  readonly stack: string;
}

/** A setting in a spec that the credential's scope does not allow. */
export interface Refusal {
  /** The error message, which starts with the offending Compose key. */
  readonly problem: string;
  /** The permission that would allow the setting: `KIND:NAME` of a grant, or `domain:HOST`. */
  readonly grant?: string;
}

export function describeRefusal({ problem, grant }: Refusal): string {
  if (grant === undefined) return problem;
  return `${problem}; an admin can allow it with ${optionOf(grant).join(' ')}`;
}

/** The line with the command that gives a credential what the refusals lack, if any of them can be allowed. */
export function adviseUpdate(credential: string, refusals: readonly Refusal[]): string[] {
  const options = [...new Set(refusals.flatMap(({ grant }) => grant ?? []))].flatMap(optionOf);
  return options.length === 0
    ? []
    : [`the admin's command is: ${tsctl('credential', 'update', credential, ...options)}`];
}

function optionOf(grant: string): string[] {
  return grant.startsWith('domain:') ? ['--domain', grant.slice('domain:'.length)] : ['--grant', grant];
}

export function unlessGranted(scope: CredentialScope, kind: string, name: string, problem: string): Refusal[] {
  return isGranted(scope, kind, name) ? [] : [{ problem, grant: `${kind}:${name}` }];
}

export function fieldRefusals(scope: CredentialScope, kind: SpecKind, spec: object): Refusal[] {
  return deniedKeys(kind, spec).flatMap((key) => {
    const problem = `${key}: this setting is not allowed`;
    return grantableKeys().includes(key) ? unlessGranted(scope, 'key', key, problem) : { problem };
  });
}
