/**
 * Throws `notFound` unless the requested digest is in the credential's scope. The rules in this file restrict what a credential that is
 * limited to stacks may do with project files.
 */
import { join, relative, resolve } from 'node:path';
import { isWithin } from '../../proto/model/images/content.ts';
import { hasRole, hasStack } from '../../proto/model/rights/rights.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { deniedToScope, type RequestScope } from '../../proto/rpc/rights/request-scope.ts';
import type { Content } from '../content/index.ts';
import type { Exchange } from '../engine-api/index.ts';
import type { VolumeStore } from '../volume/index.ts';

export interface PathParts {
  readonly content: Content;
  readonly volumes: Pick<VolumeStore, 'data'>;
}

export function ownDigest(exchange: Exchange, { hasDigest }: RequestScope): void {
  if (!hasDigest) throw new AppError('notFound', `content ${exchange.text('digest')} not found`);
}

export function ownKey(exchange: Exchange, scope: RequestScope): void {
  const key = exchange.text('key');
  if (!isOwnKey(scope, key)) throw deniedToScope(scope, `change the project files ${key}`);
}

export function noLeavingNode(exchange: Exchange, scope: RequestScope): void {
  if (exchange.query.has('leaving')) throw deniedToScope(scope, 'move content off a node');
  if (exchange.query.has('to')) throw deniedToScope(scope, 'copy content to a node');
}

/** Throws unless the `path` and `root` parameters are project data of the credential's stacks, or are covered by a `bind:` grant. */
export function requirePaths({ content, volumes }: PathParts, exchange: Exchange, scope: RequestScope): void {
  const { projectsDirectory } = content.files;
  for (const path of [exchange.text('path'), exchange.text('root') || exchange.text('path')]) {
    const isManaged = resolve(path) === path && isWithin(path, projectsDirectory);
    if (!(isManaged && isOwnKey(scope, relative(projectsDirectory, path))) && !isGrantedPath(scope, path))
      throw deniedToScope(scope, `read ${path} without --grant bind:${path}`);
    const [stack = ''] = relative(projectsDirectory, path).split('/', 1);
    if (isManaged) volumes.data.locate(path, join(projectsDirectory, stack));
  }
}

export function isGrantedPath({ credential }: RequestScope, path: string): boolean {
  const grant = `bind:${path}`;
  const covers = (one: string): boolean => one === 'bind:/' || isWithin(grant, one);
  return hasRole(credential, 'deployer') && resolve(path) === path && credential.scope.grants.some(covers);
}

/** Whether a project key belongs to one of the credential's stacks. A key starts with the stack's name (see `ProjectSource.key`). */
function isOwnKey({ credential }: RequestScope, key: string): boolean {
  return hasStack(credential.scope, key.split('/', 1)[0]);
}
