/** Which images a credential that is limited to stacks may build and use. */
import type { CredentialScope } from '../../gen/tallship/v1/CredentialScope.ts';
import { imagesOf } from '../images/content.ts';
import type { Service } from '../objects.ts';
import { hasStack, isGranted } from './rights.ts';
import { stackOfLabels } from '../services/service-options.ts';

/** The stacks and images of the services outside a credential's scope. */
export interface ForeignImages {
  readonly stacks: readonly string[];
  /** The name (see `imageNameOf`) of each image that a service outside the scope runs. */
  readonly names: readonly string[];
}

/** The stacks and images of those services that lie outside the scope. */
export function foreignImagesOf(all: readonly Service[], scope: CredentialScope): ForeignImages {
  const services = all.filter(({ spec }) => !hasStack(scope, stackOfLabels(spec.labels)));
  return {
    stacks: [...new Set(services.flatMap(({ spec }) => stackOfLabels(spec.labels) ?? []))],
    names: [...new Set(services.flatMap(({ spec }) => imagesOf(spec.task.container)).map(imageNameOf))],
  };
}

/** The last path component of an image's repository. An image reference has several spellings, and they all share this component. */
export function imageNameOf(reference: string): string {
  return repositoryOf(reference).split('/').at(-1) ?? '';
}

/**
 * Whether an image belongs to one of the stacks in a credential's scope. A stack owns the images that are named `STACK`, `STACK-…`
 * (Compose's default) or `STACK_…`, in any registry. The longest stack name wins, so `shop` does not own `shop-admin-web` of `shop-admin`.
 * An image that runs outside the scope is never owned.
 */
export function ownsImage(scope: CredentialScope, reference: string, foreign: ForeignImages): boolean {
  const name = imageNameOf(reference);
  // Nobody owns an image that is given by its ID or a prefix of its ID, or that a service outside the scope runs.
  if (/^(?:sha256|[\da-f]+)$/.test(name) || foreign.names.includes(name)) return false;
  const lowercase = { ...scope, stacks: scope.stacks.map((pattern) => pattern.toLowerCase()) };
  const prefixes = [...name.matchAll(/[-_]|$/g)].map(({ index }) => name.slice(0, index));
  const isForeign = (prefix: string): boolean => foreign.stacks.some((stack) => stack.toLowerCase() === prefix);
  const owner = prefixes.findLast((prefix) => isForeign(prefix) || hasStack(lowercase, prefix));
  return owner !== undefined && !isForeign(owner);
}

/** The refused action and the advice for an image that `ownsImage` rejects. It completes "the credential cannot ...". */
export function describeImageWrite(reference: string): string {
  const advice =
    'in `image` and `build.tags`, use a name like STACK-SERVICE that neither another stack nor a service with access to the host uses';
  return `write the image ${reference}: ${advice}`;
}

/** Whether the scope has a grant for the image. A grant without a tag covers all tags. */
export function isImageGranted(scope: CredentialScope, reference: string): boolean {
  const names = [reference, reference.replace(/@.*/, ''), repositoryOf(reference)];
  return names.some((name) => isGranted(scope, 'image', name));
}

/** The reference without its tag and digest. */
export function repositoryOf(reference: string): string {
  return reference.replace(/@.*/, '').replace(/:[^/]*$/, '');
}
