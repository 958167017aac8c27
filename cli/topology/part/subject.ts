import { closestWord } from '../../../proto/base/text/closest-word.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { listSome, shortId } from '../../output/units.ts';
import { byNumber, nodeIdOf, observationOf, serviceNameOf, type Topology } from '../model.ts';
import type { Workloads } from '../workloads.ts';

const kinds = ['host', 'service', 'stack', 'network'] as const;
const suggestionsMax = 5;

/** An object to which the topology can be narrowed. */
export interface Subject {
  readonly kind: (typeof kinds)[number];
  readonly name: string;
  readonly id?: string | undefined;
}

/** What the user typed: `NAME` or `KIND/NAME`. */
export interface Reference {
  readonly kind: Subject['kind'] | undefined;
  readonly name: string;
}

/** Throws `invalid` for an unknown kind or an empty name. `node/` is accepted for `host/`. */
export function parseReference(text: string): Reference {
  const [, prefix, name = ''] = /^(?:([^/]*)\/)?(.*)$/s.exec(text) ?? [];
  const kind = prefix === 'node' ? 'host' : kinds.find((one) => one === prefix);
  if (name !== '' && (prefix === undefined || kind !== undefined)) return { kind, name };
  throw new AppError('invalid', `"${text}": expected NAME, host/NAME, service/NAME, stack/NAME or network/NAME`);
}

/** Everything that the managers or the hosts know by name. Local networks of one name count as one subject. */
export function subjectsOf(topology: Topology, { services, networks }: Omit<Workloads, 'tasks'>): Subject[] {
  // Without a manager, the only host has no name.
  const hosts = topology.hosts.filter(({ nodeId }) => nodeId !== undefined || topology.atMs !== undefined);
  const containers = topology.hosts.flatMap((host) => observationOf(host)?.containers ?? []);
  const named = (kind: Subject['kind'], name?: string, id?: string): Subject[] => (name ? [{ kind, name, id }] : []);
  const all = [
    ...hosts.flatMap((host) => named('host', host.name, nodeIdOf(host))),
    ...containers
      .flatMap((one) => [one, ...(one.sidecars ?? [])])
      .flatMap(({ name }) => named('service', serviceNameOf(name))),
    ...services.flatMap(({ id, spec }) => [...named('service', spec.name, id), ...named('stack', stackOf(spec))]),
    ...topology.hosts
      .flatMap((host) => observationOf(host)?.networks ?? [])
      .flatMap(({ name }) => named('network', name)),
    ...networks.flatMap(({ id, spec }) => named('network', spec.name, id)),
  ];
  return [...new Map(all.map((one) => [qualifiedName(one), one])).values()].sort((a, b) => byNumber(a.name, b.name));
}

export function qualifiedName({ kind, name }: Subject): string {
  return `${kind}/${name}`;
}

/** The shortest argument that selects `subject` and nothing else. */
export function argumentFor(subject: Subject, all: readonly Subject[]): string {
  const isShared = all.some(({ kind, name }) => name === subject.name && kind !== subject.kind);
  return isShared ? qualifiedName(subject) : subject.name;
}

/** Finds a subject by its name, or by its ID as lists print it. If several match, throws `invalid` and suggests `command` with each. */
export function findSubject(all: readonly Subject[], { kind, name }: Reference, command: string): Subject | undefined {
  const found = all.filter(
    (one) => (kind ?? one.kind) === one.kind && [one.name, one.id, shortId(one.id ?? '')].includes(name),
  );
  if (found.length <= 1) return found[0];
  const commands = found.map((one) => `\n  ${command} ${qualifiedName(one)}`);
  const meanings = found.map((one) => `a ${one.kind}`).join(' and ');
  throw new AppError('invalid', `"${name}" is ${meanings}; run one of these:${commands.join('')}`);
}

/** Suggests what an unknown name may stand for: an object of another kind, a full name, or the closest spelling. */
export function suggestSubjects(all: readonly Subject[], reference: Reference): string | undefined {
  const wanted = reference.name.toLowerCase();
  const ofKind = all.filter(({ kind }) => (reference.kind ?? kind) === kind);
  const keyOf = ({ name }: Subject): string => name.slice(name.indexOf('_') + 1);
  const close = closestWord(wanted, [...ofKind.map(({ name }) => name), ...ofKind.map(keyOf)]);
  const found = [
    all.filter(({ name }) => name.toLowerCase() === wanted),
    ofKind.filter(
      ({ name }) => name.endsWith(`_${wanted}`) || name.startsWith(`${wanted}.`) || wanted.startsWith(`${name}.`),
    ),
    ofKind.filter((one) => one.name === close || keyOf(one) === close),
  ].find(({ length }) => length > 0);
  if (found === undefined) return undefined;
  const names = found.map((one) => `"${reference.kind ? qualifiedName(one) : argumentFor(one, all)}"`);
  return `did you mean ${names.length > 2 ? `one of ${listSome(names, suggestionsMax)}` : names.join(' or ')}?`;
}
