/** What a client credential may do. */
import type { ClientCredential } from '../../gen/tallship/v1/ClientCredential.ts';
import type { CredentialScope } from '../../gen/tallship/v1/CredentialScope.ts';

/** The roles of client credentials, from the weakest to the strongest. Each role includes the rights of those before it. */
export const credentialRoles = ['read-only', 'deployer', 'admin'] as const;

/** The values of the method option `role`; see access.proto. */
export type MethodRole = (typeof credentialRoles)[number] | 'root' | 'local' | 'anyone' | 'node' | 'manager';

/** A credential that is limited to some stacks. */
export type ScopedCredential = ClientCredential & { readonly scope: CredentialScope };

export function isScoped(credential: ClientCredential | undefined): credential is ScopedCredential {
  return credential?.scope !== undefined;
}

export function hasRole({ role }: ClientCredential, least: MethodRole): boolean {
  const roles: readonly string[] = credentialRoles;
  return roles.includes(least) && roles.indexOf(role) >= roles.indexOf(least);
}

/** Describes what a caller needs in order to have `role`, for the error message of a refused call. */
export function holderOf(role: MethodRole): string {
  if (role === 'deployer') return 'a deployer or admin credential';
  return role === 'admin' ? 'an admin credential' : "local access on a manager's host";
}

/** Whether the scope covers a stack. An object that belongs to no stack is outside every scope, even the scope `*`. */
export function hasStack({ stacks }: CredentialScope, stack: string | undefined): boolean {
  return stack !== undefined && stack !== '' && stacks.some((pattern) => matches(pattern, stack));
}

export function hasDomain({ domains }: CredentialScope, host: string): boolean {
  return domains.some((pattern) => matches(pattern, host));
}

export function isGranted({ grants }: CredentialScope, kind: string, name: string): boolean {
  return grants.includes(`${kind}:${name}`);
}

/** Whether `after` lacks a stack, domain or grant of `before`. Patterns are compared as text. */
export function isNarrowed(before: CredentialScope, after: CredentialScope): boolean {
  const fields = ['stacks', 'domains', 'grants'] as const;
  return before !== after && fields.some((field) => before[field].some((entry) => !after[field].includes(entry)));
}

function matches(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.pop();
  if (last === undefined) return text === pattern;
  let end = first.length;
  for (const part of rest) {
    const at = text.indexOf(part, end);
    if (at === -1) return false;
    end = at + part.length;
  }
  return text.startsWith(first) && text.slice(end).endsWith(last);
}
