/** The rules that routes apply to a credential that is limited to stacks. An object outside the scope is reported as not found. */
import { describeImageWrite, isImageGranted, ownsImage } from '../../proto/model/rights/image-rights.ts';
import { hasStack } from '../../proto/model/rights/rights.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { deniedToScope, type RequestScope } from '../../proto/rpc/rights/request-scope.ts';
import type { BuildScope } from '../build/types.ts';
import type { Container } from '../runtime/index.ts';
import type { ApiContext } from './context.ts';
import type { Exchange } from './http/exchange.ts';
import { nameOf } from './images/request.ts';

type ImageContext = Pick<ApiContext, 'images' | 'builder'>;
type RuntimeContext = Pick<ApiContext, 'runtime'>;

/** The parameters of `POST /build` that reach nothing outside the build. The builder checks `networkmode` and `remote`. */
const buildParameters: ReadonlySet<string> = new Set([
  'buildargs',
  'dockerfile',
  'extrahosts',
  'extras',
  'forcluster',
  'inputs',
  'labels',
  'networkmode',
  'nocache',
  'platform',
  'pull',
  'q',
  'remote',
  'shmsize',
  'squash',
  'stack',
  't',
  'target',
  'ulimits',
]);

/**
 * The scope rule that allows every credential. Use it for a route that reveals nothing about any stack, or whose handler applies
 * `exchange.scope` itself.
 */
export function anyScope(): void {}

export function taskOf({ tasks }: RequestScope, container?: Container): RequestScope['tasks'][number] | undefined {
  return tasks.find(({ id }) => id === container?.config.taskId);
}

/**
 * Whether a service belongs to one of the credential's stacks, judged by its name, which is all that remains of a removed service. The
 * longest stack name wins, so `shop_admin_db` belongs to `shop_admin` and not to `shop`.
 */
export function ownsServiceName({ credential: { scope }, foreignImages }: RequestScope, name: string): boolean {
  const prefixes = [...name.matchAll(/_/g)].map(({ index }) => name.slice(0, index));
  const owner = prefixes.findLast((prefix) => foreignImages.stacks.includes(prefix) || hasStack(scope, prefix));
  return hasStack(scope, owner);
}

export function ownContainer({ runtime }: RuntimeContext, exchange: Exchange, scope: RequestScope): void {
  const id = exchange.parameter('id');
  if (taskOf(scope, runtime.find(id)) === undefined) throw new AppError('notFound', `No such container: ${id}`);
}

/**
 * Requires a container in the scope that has no access to the host, because a command run in a container has all of that container's
 * access.
 */
export function confinedContainer(context: RuntimeContext, exchange: Exchange, scope: RequestScope): void {
  ownContainer(context, exchange, scope);
  requireConfined(scope, context.runtime.find(exchange.parameter('id')));
}

export function ownExec({ runtime }: RuntimeContext, exchange: Exchange, scope: RequestScope): void {
  const id = exchange.parameter('id');
  const { containerId, config } = runtime.getExec(id);
  const container = runtime.find(containerId);
  if (taskOf(scope, container) === undefined || config.privileged === true)
    throw new AppError('notFound', `No such exec instance: ${id}`);
  requireConfined(scope, container);
}

function requireConfined(scope: RequestScope, container: Container | undefined): void {
  const refusal = taskOf(scope, container)?.refusal;
  if (refusal !== undefined) throw deniedToScope(scope, `run commands in this task: ${refusal}`);
}

export function visibleImage(context: ImageContext, exchange: Exchange, scope: RequestScope): void {
  requireImage(context, nameOf(exchange), scope);
}

export function requireImage(context: ImageContext, reference: string, scope: RequestScope): void {
  if (!mayUseImage(context, reference, scope)) throw new AppError('notFound', `No such image: ${reference}`);
}

export function ownImageName(_: unknown, exchange: Exchange, scope: RequestScope): void {
  requireOwnName(nameOf(exchange), scope);
}

export function ownBuild(_: unknown, { query }: Exchange, scope: RequestScope): void {
  const unknown = query.keys().find((name) => !buildParameters.has(name));
  if (unknown !== undefined) throw deniedToScope(scope, `build with the parameter ${unknown}`);
  // Check the `stack` parameter, because the audit log records the build under that stack.
  const stack = query.get('stack');
  if (stack !== null && !hasStack(scope.credential.scope, stack))
    throw deniedToScope(scope, `build for stack ${stack}`);
  for (const tag of query.getAll('t')) requireOwnName(tag, scope);
}

export function buildScopeOf(context: ImageContext, scope: RequestScope): BuildScope {
  return {
    owner: ownerOf(scope),
    mayUseImage: (reference) => mayUseImage(context, reference, scope),
    denied: (action) => deniedToScope(scope, action),
  };
}

function requireOwnName(reference: string, scope: RequestScope): void {
  if (ownsImage(scope.credential.scope, reference, scope.foreignImages)) return;
  throw deniedToScope(scope, describeImageWrite(reference));
}

/**
 * Whether the scope may use a local image. An image ID is allowed if one of the image's names is, or if the scope has just built it, as
 * with a build context that was sent as an unnamed image.
 */
function mayUseImage({ images, builder }: ImageContext, reference: string, request: RequestScope): boolean {
  const { scope } = request.credential;
  const isUsable = (name: string): boolean =>
    ownsImage(scope, name, request.foreignImages) || isImageGranted(scope, name);
  if (!reference.startsWith('sha256:')) return isUsable(reference);
  const { repoTags = [], repoDigests = [] } = images.resolve(reference) ?? {};
  return builder.hasBuilt(ownerOf(request), reference) || [...repoTags, ...repoDigests].some(isUsable);
}

/** The owner of a credential's build cache. Credentials for the same stacks share a cache, so that it survives their rotation. */
function ownerOf({ credential }: RequestScope): string {
  return credential.scope.stacks.toSorted().join();
}
