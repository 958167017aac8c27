/** Finds decisions that depend on the wording of an error. The rule goes by names, because it does not know types. */
import { join } from 'node:path';
import { childrenOf, lineOf, nameOf, nodesOf, parse, type Node } from './syntax.ts';

/** Fields and variables that hold an error or its text. */
const textNames = /^(message|err|error|cause|details|reason|stderr|failure|problem|refusal)$|[a-z](Message|Error)$/;
/** Functions that return the text of an error. */
const textFunctions = /^(messageOf|failureOf|reasonOf|describe(Cause|Error|Failure)|errorText)$/;
/** Functions and methods whose result is text if their receiver or their first argument is. */
const conversions = /^(String|stringify|oneLine|toString|to(Lower|Upper)Case|trim\w*|slice|split|at|replace(All)?)$/;
const searches = /^(includes|startsWith|endsWith|match|matchAll|search|indexOf|lastIndexOf)$/;

interface Scope {
  /** Whether a field, variable or function holds or returns text because of its name. */
  readonly usesNames: boolean;
  /** The variables to which text has been assigned. */
  readonly variables: Set<string>;
  /** The names that the module declares or imports. */
  readonly constants: ReadonlySet<string>;
  /** The positions of the parameters on whose text a function decides. */
  readonly decidedBy: (name: string) => readonly number[];
}

/** A top-level function, class or constant. */
interface Declaration {
  readonly name: string;
  readonly node: Node;
}

export interface Decision {
  readonly path: string;
  readonly line: number;
  /** The top-level declaration that contains the decision. */
  readonly name: string;
}

/** Passing text to a function that decides on it is a decision too, unless `mayDecide` holds for that function. */
export function findTextDecisions(
  files: readonly { path: string; text: string }[],
  mayDecide: (path: string, name: string) => boolean = () => false,
): Decision[] {
  const modules = files.map((file) => ({ ...file, ...readModule(file.path, file.text) }));
  const deciders = modules.flatMap(({ path, declarations, constants }) =>
    declarations
      .map(({ name, node }) => ({ path, name, positions: decidedParameters(node, constants) }))
      .filter(({ name, positions }) => positions.length > 0 && !mayDecide(path, name)),
  );
  const decidersByName = Map.groupBy(deciders, ({ name }) => name);
  return modules.flatMap(({ path, text, declarations, imports, constants }) => {
    const decidedBy = (name: string): number[] => {
      // An `index.ts` stands for the files in its directory.
      const origin = imports.get(name)?.replace(/index\.ts$/, '') ?? path;
      return (decidersByName.get(name) ?? []).flatMap((one) => (one.path.startsWith(origin) ? one.positions : []));
    };
    return declarations.flatMap(({ name, node }) =>
      decisionsIn(nodesOf(node), { usesNames: true, variables: new Set(), constants, decidedBy }).map((decision) => ({
        path,
        name,
        line: lineOf(decision, text),
      })),
    );
  });
}

interface Module {
  readonly declarations: readonly Declaration[];
  /** The file that each imported name comes from. */
  readonly imports: ReadonlyMap<string, string>;
  readonly constants: ReadonlySet<string>;
}

function readModule(path: string, text: string): Module {
  const declarations: Declaration[] = [];
  const imports = new Map<string, string>();
  for (const statement of childrenOf(parse(path, text))) {
    const node = (statement.type === 'ExportNamedDeclaration' && statement.declaration) || statement;
    if (node.type === 'ImportDeclaration')
      for (const { local } of node.specifiers) imports.set(local.name, join(path, '..', node.source.value));
    else if (node.type === 'VariableDeclaration')
      declarations.push(...node.declarations.map(({ id, init }) => ({ name: nameOf(id), node: init ?? id })));
    else declarations.push({ name: 'id' in node ? nameOf(node.id) : '', node });
  }
  return {
    declarations,
    imports,
    constants: new Set([...imports.keys(), ...declarations.flatMap(({ name }) => name || [])]),
  };
}

function decidedParameters(node: Node, constants: ReadonlySet<string>): number[] {
  if (node.type !== 'FunctionDeclaration' && node.type !== 'ArrowFunctionExpression') return [];
  const nodes = nodesOf(node);
  return node.params.flatMap((parameter, position) => {
    const scope = { usesNames: false, variables: new Set([nameOf(parameter)]), constants, decidedBy: () => [] };
    return nameOf(parameter) !== '' && decisionsIn(nodes, scope).length > 0 ? [position] : [];
  });
}

function decisionsIn(nodes: readonly Node[], scope: Scope): Node[] {
  return nodes.filter((node) => {
    trackVariable(node, scope);
    return isDecision(node, scope);
  });
}

function trackVariable(node: Node, scope: Scope): void {
  const { variables } = scope;
  if (node.type === 'VariableDeclarator' && node.id.type === 'Identifier') {
    if (isText(node.init, scope)) variables.add(node.id.name);
    else variables.delete(node.id.name);
  } else if (node.type === 'AssignmentExpression' && node.left.type === 'Identifier' && isText(node.right, scope))
    variables.add(node.left.name);
  else if (node.type === 'CatchClause' && node.param?.type === 'Identifier') variables.add(node.param.name);
  else if (node.type === 'ObjectPattern' && scope.usesNames) {
    for (const property of node.properties)
      if (property.type === 'Property' && textNames.test(nameOf(property.key))) variables.add(nameOf(property.value));
  }
}

function isText(node: Node | null | undefined, scope: Scope): boolean {
  if (node === null || node === undefined) return false;
  if (node.type === 'MemberExpression' && node.computed) return isText(node.object, scope);
  if (node.type === 'Identifier' && scope.variables.has(node.name)) return true;
  if (node.type === 'Identifier' || node.type === 'MemberExpression')
    return scope.usesNames && textNames.test(nameOf(node));
  if (node.type === 'ConditionalExpression') return isText(node.consequent, scope) || isText(node.alternate, scope);
  if (node.type === 'CallExpression') {
    const { callee } = node;
    if (scope.usesNames && textFunctions.test(nameOf(callee))) return true;
    const inputs = [node.arguments[0], callee.type === 'MemberExpression' ? callee.object : undefined];
    return conversions.test(nameOf(callee)) && inputs.some((input) => isText(input, scope));
  }
  const isWrapper = /^((Await|Chain|Logical|Parenthesized|TSAs)Expression|TemplateLiteral)$/.test(node.type);
  return isWrapper && childrenOf(node).some((child) => isText(child, scope));
}

/** A fixed text with several words. A single word is a code, and a comparison with another variable only detects a change. */
function isWording(node: Node | null, scope: Scope): boolean {
  if (node?.type === 'Literal') return typeof node.value === 'string' && node.value.includes(' ');
  if (node?.type === 'TemplateLiteral') return node.quasis.some(({ value }) => value.raw.includes(' '));
  if (node?.type === 'ArrayExpression') return node.elements.some((element) => isWording(element, scope));
  return node?.type === 'Identifier' && scope.constants.has(node.name);
}

function isDecision(node: Node, scope: Scope): boolean {
  if (node.type === 'BinaryExpression' && /^[!=]==$/.test(node.operator)) {
    const { left, right } = node;
    return (isText(left, scope) && isWording(right, scope)) || (isText(right, scope) && isWording(left, scope));
  }
  if (node.type === 'SwitchStatement')
    return isText(node.discriminant, scope) && node.cases.some(({ test }) => isWording(test, scope));
  if (node.type !== 'CallExpression') return false;
  const { callee } = node;
  const name = nameOf(callee);
  if (callee.type !== 'MemberExpression') return scope.decidedBy(name).some((at) => isText(node.arguments[at], scope));
  if (searches.test(name) && isText(callee.object, scope)) return true;
  const isLookup = /^(test|exec)$/.test(name) || (/^(includes|has)$/.test(name) && isWording(callee.object, scope));
  return isLookup && isText(node.arguments[0], scope);
}
