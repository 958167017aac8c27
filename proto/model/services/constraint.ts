import type { Node } from '../../gen/tallship/v1/Node.ts';
import type { Platform } from '../../gen/tallship/v1/Platform.ts';
import type { Service } from '../../gen/tallship/v1/Service.ts';
import type { TaskSpec } from '../../gen/tallship/v1/TaskSpec.ts';
import { isGlobal } from './service-mode.ts';

/** A parsed entry of `placement.constraints`. */
export interface Constraint {
  /** The node attribute to compare, such as `node.labels.zone` or `node.hostname`. */
  readonly attribute: string;
  readonly equal: boolean;
  readonly value: string;
}

const shape = /^\s*([A-Za-z0-9._/-]+)\s*(==|!=)\s*(.*?)\s*$/;
const labelPrefixes = ['node.labels.', 'engine.labels.'] as const;

type Reader = (node: Node) => string;

const attributes: Readonly<Record<string, Reader>> = {
  'node.id': (node) => node.id,
  'node.hostname': (node) => node.description.hostname,
  'node.role': (node) => node.spec.role,
  'node.platform.os': (node) => node.description.platform.os,
  'node.platform.arch': (node) => architectureOf(node.description.platform.architecture),
};

/** Normalizes an architecture name to the one that images use: `x86_64` becomes `amd64`, and `aarch64` becomes `arm64`. */
export function architectureOf(name: string): string {
  const lower = name.toLowerCase();
  if (lower === 'x86_64') return 'amd64';
  return lower === 'aarch64' ? 'arm64' : lower;
}

/** The constraint, or a sentence that says what is wrong with it. */
export function parseConstraint(text: string): Constraint | string {
  const [, attribute = '', operator, value = ''] = shape.exec(text) ?? [];
  if (operator === undefined)
    return `invalid constraint "${text}": expected an expression such as "node.labels.zone == a"`;
  const isLabel = labelPrefixes.some((prefix) => attribute.startsWith(prefix) && attribute.length > prefix.length);
  if (!isLabel && !Object.hasOwn(attributes, attribute)) {
    const known = [...Object.keys(attributes), ...labelPrefixes.map((prefix) => `${prefix}NAME`)];
    return `constraint "${text}" uses unknown attribute ${attribute}; valid attributes: ${known.join(', ')}`;
  }
  return { attribute, equal: operator === '==', value };
}

/** A node's value for a constraint attribute. Empty for a label that the node lacks. */
export function attributeOf(node: Node, attribute: string): string {
  if (attribute.startsWith('node.labels.')) return node.spec.labels[attribute.slice('node.labels.'.length)] ?? '';
  if (attribute.startsWith('engine.labels.')) {
    return node.description.labels[attribute.slice('engine.labels.'.length)] ?? '';
  }
  return attributes[attribute]?.(node) ?? '';
}

/** Whether a node meets a constraint. As in Swarm, values are compared without regard to case. */
export function meetsConstraint(node: Node, { attribute, equal, value }: Constraint): boolean {
  const wanted = attribute === 'node.platform.arch' ? architectureOf(value) : value.toLowerCase();
  return (attributeOf(node, attribute).toLowerCase() === wanted) === equal;
}

/** The constraints that a node does not meet, as the user wrote them. No node meets an invalid constraint. */
export function unmetConstraints(node: Node, constraints: readonly string[]): string[] {
  return constraints.filter((text) => {
    const constraint = parseConstraint(text);
    return typeof constraint === 'string' || !meetsConstraint(node, constraint);
  });
}

/** What none of the nodes meets: one of the constraints if that is enough, or else all of them together. */
function unmetByAll(nodes: readonly Node[], constraints: readonly string[]): string | undefined {
  const isMet = (all: readonly string[]): boolean => nodes.some((node) => unmetConstraints(node, all).length === 0);
  if (constraints.length === 0 || isMet(constraints)) return undefined;
  return constraints.find((one) => !isMet([one])) ?? constraints.join(' and ');
}

/**
 * Why a node is unsuitable for a task, worded for one node and for several, as in "2 are down". Nodes with the same reason are counted
 * together.
 */
export interface Reason {
  readonly one: string;
  readonly many: string;
}

export function lackingPlacement(node: Node, { placement }: Pick<TaskSpec, 'placement'>): Reason | undefined {
  const [unmet] = unmetConstraints(node, placement.constraints);
  if (unmet !== undefined) return { one: `does not match ${unmet}`, many: `do not match ${unmet}` };
  if (hasPlatform(node, placement.platforms)) return undefined;
  const wanted = describePlatforms(placement.platforms);
  return { one: `is not ${wanted}`, many: `are not ${wanted}` };
}

/** Why a service's task may not stay on its node, if the node is known. */
export function lackingPlacementOf(node: Node | undefined, { spec }: Pick<Service, 'spec'>): Reason | undefined {
  return node && lackingPlacement(node, spec.task);
}

/** Whether a node has one of the platforms. An empty list allows every node. */
export function hasPlatform(node: Node, platforms: readonly Platform[]): boolean {
  const { os, architecture } = node.description.platform;
  const matches = (platform: Platform): boolean =>
    (platform.os === '' || platform.os === os) &&
    (platform.architecture === '' || architectureOf(platform.architecture) === architectureOf(architecture));
  return platforms.length === 0 || platforms.some(matches);
}

export function describePlatforms(platforms: readonly Platform[]): string {
  return platforms.map(({ os, architecture }) => `${os}/${architecture}`).join(' or ');
}

/** The constraint with which a deploy stops a global service, which cannot be scaled to 0. */
export const noNodeConstraint = 'node.id==none';

export function isKeptOffNodes({ placement }: Pick<TaskSpec, 'placement'>): boolean {
  return placement.constraints.includes(noNodeConstraint);
}

/** The constraint that leaves a service without a node, unless its spec asks for no task. */
export function strandingConstraint(
  nodes: readonly Node[],
  { mode, replicas, task }: Service['spec'],
): string | undefined {
  const isIdle = isGlobal(mode) ? isKeptOffNodes(task) : replicas === 0;
  return isIdle ? undefined : unmetByAll(nodes, task.placement.constraints);
}
