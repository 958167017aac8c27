import type { TunnelTarget } from '../../../proto/gen/tallship/v1/TunnelTarget.ts';
import { foreignImagesOf, type ForeignImages } from '../../../proto/model/rights/image-rights.ts';
import { contentOf, imageContentOf, imagesOf } from '../../../proto/model/images/content.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { imageNameOf } from '../../../proto/model/rights/image-rights.ts';
import type { Node, Service, Task } from '../../../proto/model/index.ts';
import { keepaliveTunnelPrefix } from '../../../proto/model/stacks/one-off.ts';
import { hasRole, hasStack, type ScopedCredential } from '../../../proto/model/rights/rights.ts';
import { actorHeader } from '../../../proto/rpc/rights/actor.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { encodeScope, scopeHeader, type RequestScope } from '../../../proto/rpc/rights/request-scope.ts';
import type { View } from '../../store/index.ts';
import { stackOfObject } from './ownership.ts';
import { describeRefusal } from './refusal.ts';
import { denied, type Rules } from './rule.ts';
import { taskRefusals } from './spec-refusals.ts';
import { requireRequestLine, TunnelRequest, type Frames, type RequestLine } from './tunnel-request.ts';

/** The rule for tunnels to nodes that are opened by a credential that is limited to stacks. */
export const scopedTunnel: Rules = {
  Control: {
    Tunnel: async (stream, { next, credential, store }) =>
      next(await limitTunnel(stream, credential, () => store.view())),
  },
};

/**
 * The client's headers that are passed on to the agent. `Expect` and `Host` are dropped, so that only the agent's routes can answer a
 * request.
 */
const keptHeader =
  /^(?:connection|upgrade|content-type|content-length|transfer-encoding|x-registry-auth|x-registry-config): [ -~]*$/i;

/**
 * Limits a tunnel to a port of one of the scope's tasks, or to one HTTP request, to which the credential's scope is attached. The agent
 * checks that request against the scope, and serves no other request on the connection.
 */
export async function limitTunnel(client: Frames, credential: ScopedCredential, readView: () => View): Promise<Frames> {
  const request = new TunnelRequest(client);
  const { node: reference, address } = await request.readTarget();
  const authorizeTarget = (view: View): { target: TunnelTarget; tasks: Task[] } => {
    const node = find(view, 'NODE', reference);
    requireScopes(node);
    const tasks = view.tasksOfNode(node.id).filter((task) => isOwn(view, credential, task));
    if (address !== '') requireTaskAddress(view, credential, tasks, address);
    return { target: { node: node.id, address }, tasks };
  };
  const first = authorizeTarget(readView());
  if (address.startsWith('task:')) return request.rebuild(first.target, '', 'keep');
  const head = await request.readHead();
  // Read the state again, because the client decides how long its request takes to arrive.
  const view = readView();
  const { target, tasks } = authorizeTarget(view);
  const scope = scopeFor(view, credential, tasks, requireRequestLine(head));
  return request.rebuild(target, scopedRequest(head, scope), 'keep');
}

function requireTaskAddress(view: View, credential: ScopedCredential, tasks: readonly Task[], address: string): void {
  const taskId = address.startsWith(keepaliveTunnelPrefix)
    ? address.slice(keepaliveTunnelPrefix.length)
    : /^task:(\w+):\d+$/.exec(address)?.[1];
  if (taskId === undefined || !hasRole(credential, 'deployer'))
    throw denied(credential, `cannot open a tunnel to ${address}`);
  const task = tasks.find(({ id }) => id === taskId);
  if (task === undefined) throw new AppError('notFound', `task ${taskId} not found`);
  const refusal = refusalOf(view, credential, task);
  if (refusal !== undefined) throw denied(credential, `cannot connect to this task: ${refusal}`);
}

function scopeFor(view: View, credential: ScopedCredential, tasks: readonly Task[], line: RequestLine): RequestScope {
  const digest = line.url.searchParams.get('digest');
  const hasContent = (service: Service): boolean =>
    contentOf(service.spec.task.container).some((one) => one === digest) && isOwn(view, credential, service);
  // Check the services' specs only for requests that may run a command. The check is slow, and neither a read nor an upload starts a
  // command.
  const mayRunCommand = line.method !== 'GET' && !/^\/content\/\w+$/.test(line.path);
  return {
    credential,
    tasks: tasks.map((task) => ({
      id: task.id,
      refusal: mayRunCommand ? refusalOf(view, credential, task) : undefined,
    })),
    foreignImages: mayRunCommand
      ? protectedImages(view, credential)
      : foreignImagesOf(view.list('SERVICE'), credential.scope),
    hasDigest: digest !== null && view.list('SERVICE').some(hasContent),
  };
}

/** The images whose tags the credential must not write. */
export function protectedImages(view: View, credential: ScopedCredential): ForeignImages {
  const { stacks, names } = foreignImagesOf(view.list('SERVICE'), credential.scope);
  return { stacks, names: [...names, ...unconfinedImages(view, credential)] };
}

/**
 * The images of the scope's services that have access beyond the scope. The deployer must not replace their tags, because that would amount
 * to running a command in such a service.
 */
function unconfinedImages(view: View, credential: ScopedCredential): string[] {
  return view.list('SERVICE').flatMap((service) => {
    if (!isOwn(view, credential, service)) return [];
    const { container } = service.spec.task;
    // If the cluster stores the container's image, refer to it by its digest, which a new tag cannot change. The service's other images are
    // still referred to by tag.
    const image = imageContentOf(container) === undefined ? container.image : container.imageContent;
    const tags = imagesOf({ ...container, image }).filter((one) => !one.includes('@'));
    return tags.length > 0 && taskRefusals(view, credential.scope, service.spec).length > 0
      ? tags.map(imageNameOf)
      : [];
  });
}

/** Throws if the node's agent is too old to enforce scopes. Such an agent would ignore the scope and serve its whole API. */
function requireScopes(node: Node): void {
  if (versionOf(node) >= 4) return;
  const problem = `node ${node.description.hostname} does not support credentials that are limited to stacks`;
  throw new AppError('failedPrecondition', `${problem}; upgrade it`);
}

function isOwn(view: View, { scope }: ScopedCredential, object: Service | Task): boolean {
  return hasStack(scope, stackOfObject(view, object));
}

/**
 * Why the credential may not access a task, or undefined if it may. The task's own spec is checked, because an update of its service may
 * not have reached the task yet.
 */
function refusalOf(view: View, { scope }: ScopedCredential, task: Task): string | undefined {
  const { labels } = view.get('SERVICE', task.serviceId)?.spec ?? task;
  const [refusal] = taskRefusals(view, scope, { name: task.serviceName, labels, task: task.spec });
  return refusal && describeRefusal(refusal);
}

/** Builds a new request from the parts that were checked, so that the agent cannot parse it differently. */
function scopedRequest(head: string, scope: RequestScope): string {
  const { method, url } = requireRequestLine(head);
  const actor = actorHeader(`credential:${scope.credential.name}`);
  const added = Object.entries({ host: 'tallship', ...actor, [scopeHeader]: encodeScope(scope) });
  return [
    `${method} ${url.pathname}${url.search} HTTP/1.1`,
    ...added.map(([name, value]) => `${name}: ${value}`),
    ...head.split('\r\n').filter((line) => keptHeader.test(line)),
    '\r\n',
  ].join('\r\n');
}
