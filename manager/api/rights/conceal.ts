/**
 * Removes the names of other stacks' objects from messages, which are written with admins in mind. Example: `subnet 10.0.0.0/24 overlaps
 * network (hidden)`.
 */
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import { hasStack, isGranted } from '../../../proto/model/rights/rights.ts';
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import type { View } from '../../store/index.ts';
import { stacksOfVolume } from '../../volumes/index.ts';
import { prefixesOf } from './name-refusals.ts';
import { stackOfObject } from './ownership.ts';
import { isObjectVisible, isVolumeVisible } from './visibility.ts';

const namedKinds = ['SERVICE', 'NETWORK', 'SECRET', 'CONFIG'] as const;

/**
 * Matches a word that may be a name, and what gives its type, if anything does: a noun, as in `service web`, a command, as in `tsctl service
 * rm web`, or the flag `-p`.
 */
const words =
  /(?:(?<=tsctl )(stack|service|network|secret|config|volume) [a-z]+ (?:--[a-z-]+ )*|(?<!tsctl )\b(stack|service|job|network|secret|config|volume) |(?<= )(-p) )?([\w*](?:[\w.-]*\w)?)/g;

/** Replaces the names that are outside the scope with `(hidden)`, in a string or in all strings of a response. */
export function conceal<T>(view: View, scope: CredentialScope, value: T): T {
  if (typeof value === 'string') return concealText(view, scope, value) as T;
  if (Array.isArray(value)) return value.map((item: unknown) => conceal(view, scope, item)) as T;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, conceal(view, scope, item)])) as T;
}

/** Replaces the names in `text` that are outside the scope with `(hidden)`, except for the words in `known`. */
export function concealText(view: View, scope: CredentialScope, text: string, known: readonly string[] = []): string {
  return text.replaceAll(words, (match, ...[group, noun, flag, word = '']: (string | undefined)[]) =>
    !known.includes(word) && isHidden(view, scope, flag === undefined ? (group ?? noun) : 'stack', word)
      ? `${match.slice(0, -word.length)}(hidden)`
      : match,
  );
}

function isHidden(view: View, scope: CredentialScope, noun: string | undefined, word: string): boolean {
  if (noun === 'stack') return !isReadable(scope, word) && isStack(view, word);
  const routed = word.includes('.') ? view.routedServices(word) : [];
  if (routed.length > 0) return !routed.some((service) => isObjectVisible(view, scope, 'SERVICE', service));
  // A word without an object type before it counts as a name only in the form `STACK_NAME`, because a service may be named with an ordinary
  // word such as `port`.
  if (noun === undefined && !word.includes('_')) return false;
  // Also check the part before the first dot, because a task's name starts with the name of its service.
  const [service = ''] = word.split('.', 1);
  const isStored =
    isHiddenName(view, scope, word) ?? (service === word ? undefined : isHiddenName(view, scope, service));
  return isStored ?? isHiddenFormerName(view, scope, noun, service);
}

function isReadable(scope: CredentialScope, stack: string): boolean {
  return hasStack(scope, stack) || isGranted(scope, 'data', stack);
}

/** Whether a stack exists, has left something behind, or is being restored. */
function isStack(view: View, name: string): boolean {
  return (
    view.get('STACK', name) !== undefined ||
    (['SERVICE', 'VOLUME', 'DEPLOYMENT'] as const).some((kind) => view.lookup(kind, 'stack', name).length > 0) ||
    view.list('RESTORE').some((one) => one.status.stacks.includes(name) || restoreScopeOf(one).stack === name)
  );
}

/**
 * Whether a name that no object has must be concealed. A stored message outlives the service or network that it names, and then only the
 * name's prefix says whose that was.
 */
function isHiddenFormerName(view: View, scope: CredentialScope, noun: string | undefined, name: string): boolean {
  if (!['service', 'job', 'network'].includes(noun ?? '') || isGranted(scope, noun ?? '', name)) return false;
  const prefixes = prefixesOf(name);
  const owner = prefixes.findLast((stack) => isStack(view, stack));
  return prefixes.length > 0 && !(owner === undefined ? prefixes : [owner]).some((stack) => isReadable(scope, stack));
}

/** Whether the name is a service or volume of a stack whose data the credential may clone. Such names are not concealed. */
function isClonable(view: View, scope: CredentialScope, name: string): boolean {
  const service = view.byName('SERVICE', name);
  const stacks = [
    service && stackOfObject(view, service),
    ...(view.get('VOLUME', name) ? stacksOfVolume(view, name) : []),
  ];
  return stacks.some((stack) => stack && isGranted(scope, 'data', stack));
}

/**
 * Whether the name must be concealed, or undefined if no object has it. Objects of several kinds may share a name, and it is concealed only
 * if none of them is visible.
 */
function isHiddenName(view: View, scope: CredentialScope, name: string): boolean | undefined {
  const visibilities = namedKinds.flatMap((kind) => {
    const object = view.byName(kind, name);
    return object === undefined ? [] : isObjectVisible(view, scope, kind, object);
  });
  // A service that is being removed cannot be found by its name.
  for (const service of view.lookup('SERVICE', 'removing'))
    if (service.spec.name === name) visibilities.push(isObjectVisible(view, scope, 'SERVICE', service));
  if (view.get('VOLUME', name) !== undefined && stacksOfVolume(view, name).length > 0)
    visibilities.push(isVolumeVisible(view, scope, name));
  if (visibilities.length === 0) return undefined;
  return !visibilities.includes(true) && !isClonable(view, scope, name);
}
