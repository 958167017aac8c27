import { parseSync, visitorKeys, type Node } from 'oxc-parser';

export type { Node };

export function parse(path: string, text: string): Node {
  return parseSync(path, text).program;
}

export function childrenOf(node: Node): Node[] {
  // The rules call this for millions of nodes, and `flatMap` is several times slower than a loop.
  const children: Node[] = [];
  for (const key of visitorKeys[node.type] ?? []) {
    const value: Node | (Node | null)[] | null | undefined = Reflect.get(node, key);
    if (Array.isArray(value)) {
      for (const child of value) if (child !== null) children.push(child);
    } else if (value) children.push(value);
  }
  return children;
}

/** A node and all nodes below it, in source order. The children of a node for which `isOpaque` holds are left out. */
export function nodesOf(root: Node, isOpaque: (node: Node) => boolean = () => false): Node[] {
  const nodes: Node[] = [];
  const visit = (node: Node): void => {
    nodes.push(node);
    if (node === root || !isOpaque(node)) childrenOf(node).forEach(visit);
  };
  visit(root);
  return nodes;
}

/** The last name in an expression such as `error`, `task.status.error` or `this.#error`. Empty for other expressions. */
export function nameOf(node: Node | null | undefined): string {
  if (node?.type === 'Identifier' || node?.type === 'PrivateIdentifier') return node.name;
  if (node?.type === 'ChainExpression') return nameOf(node.expression);
  return node?.type === 'MemberExpression' && !node.computed ? nameOf(node.property) : '';
}

export function lineOf(node: Node, text: string): number {
  return text.slice(0, node.start).split('\n').length;
}
