/**
 * Removes the names of other stacks' objects from messages, which are written with admins in mind. Example: `subnet 10.0.0.0/24 overlaps
 * network (hidden)`. A message's writer declares the services that it names as its `mentions`. Any other word is judged by its form and by
 * the word before it, because agents and earlier releases declare nothing, and neither do most stored messages.
 */
import type { ClientCredential } from '../../../proto/gen/tallship/v1/ClientCredential.ts';
import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { Fault } from '../../../proto/gen/tallship/v1/Fault.ts';
import { mentionsOf } from '../../../proto/model/health/faults/fault.ts';
import { hasStack, isGranted, isScoped } from '../../../proto/model/rights/rights.ts';
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import type { Render } from '../../health/index.ts';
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

/** What the caller knows about a message. */
interface Declared {
  /** The names of the services that the message names. */
  readonly mentions?: readonly string[];
  /** The words that the reader has sent. */
  readonly known?: readonly string[];
}

/** How a credential reads the entries of the health list, or undefined if it sees them whole. */
export function renderFor(view: View, credential: ClientCredential | undefined): Render | undefined {
  if (!isScoped(credential)) return undefined;
  return (text, mentions) => concealText(view, credential.scope, text, { mentions });
}

/**
 * Replaces the names that are outside the scope with `(hidden)`, in a string or in all strings of a response. A fault's mentions apply to
 * the record that holds the fault.
 */
export function conceal<T>(view: View, scope: CredentialScope, value: T, outer: readonly string[] = []): T {
  if (typeof value === 'string') return concealText(view, scope, value, { mentions: outer }) as T;
  if (Array.isArray(value)) return value.map((item: unknown) => conceal(view, scope, item, outer)) as T;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  const mentions = 'fault' in value ? [...outer, ...mentionsOf(value.fault as Fault | undefined)] : outer;
  const entries = Object.entries(value).map(([key, item]) => [key, conceal(view, scope, item, mentions)]);
  return Object.fromEntries(entries) as T;
}

/** Replaces the names in `text` that are outside the scope with `(hidden)`. */
export function concealText(view: View, scope: CredentialScope, text: string, declared: Declared): string {
  const { mentions = [], known = [] } = declared;
  return text.replaceAll(words, (match, group?: string, noun?: string, flag?: string, word = '', at = 0) => {
    const end = at + match.length;
    // A task's name starts with that of its service, and a shortened text may end within a name.
    const [service = ''] = word.split('.', 1);
    const isNamed = (name: string): boolean => (text[end] === '…' ? name.startsWith(service) : name === service);
    const isForeign =
      mentions.some((name) => isNamed(name) && isHiddenService(view, scope, name)) ||
      isHidden(view, scope, flag === undefined ? (group ?? noun) : 'stack', word);
    if (!isForeign || known.includes(word)) return match;
    return `${match.slice(0, -word.length)}(hidden)`;
  });
}

/** A service that no longer exists is known to be the reader's only by the prefix of its name. */
function isHiddenService(view: View, scope: CredentialScope, name: string): boolean {
  return isHiddenName(view, scope, name) ?? !prefixesOf(name).some((stack) => isReadable(scope, stack));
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
