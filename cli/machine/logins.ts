import { existsSync, readFileSync, rmSync } from 'node:fs';
import type { Node } from '../../proto/model/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { replaceFile } from '../base/replace-file.ts';
import { configDirectory } from '../client/context-store.ts';
import { formatEndpoint, parseSshEndpoint } from '../client/endpoint.ts';
import type { Io } from '../base/io.ts';
import { clientPath, listClientDirectory } from './client-path.ts';
import type { Login } from './host.ts';

export interface SavedLogin extends Login {
  readonly nodeId: string;
  readonly hostname: string;
  /** The context in which the machine was added. */
  readonly context: string | undefined;
  /**
   * Set while the cluster no longer lists the node. The login is kept, because only the user knows it, and the cluster's state may be an
   * old one, or the host may join again.
   */
  readonly isAbsent?: true | undefined;
}

/** Commands that find their hosts by the saved logins leave out absent nodes, whose hosts may be in another cluster by now. */
export interface LoginFilter {
  readonly withAbsent?: boolean;
}

export function noLoginFor({ description }: Node): string {
  return `no SSH login is known for ${description.hostname}; record it with \`tsctl machine add USER@HOST\``;
}

/**
 * The saved SSH logins of nodes, one file per node. They are stored on the client, because host aliases and key paths mean nothing to other
 * users.
 */
export class LoginStore {
  readonly #io: Io;

  constructor(io: Io) {
    this.#io = io;
  }

  get(nodeId: string): SavedLogin | undefined {
    if (configDirectory(this.#io.env) === undefined) return undefined;
    const path = this.#path(nodeId);
    if (!existsSync(path)) return undefined;
    try {
      const saved = JSON.parse(readFileSync(path, 'utf8')) as Omit<SavedLogin, 'endpoint'> & { endpoint: string };
      return { ...saved, endpoint: parseSshEndpoint(saved.endpoint) };
    } catch (error) {
      throw new AppError('failedPrecondition', `cannot read ${path}: ${toAppError(error).message}`, error);
    }
  }

  /** The logins that were saved in a context. This does not contact the cluster, which may be what needs repair. */
  inContext(context: string | undefined, filter?: LoginFilter): SavedLogin[] {
    return this.all(filter).filter((one) => one.context === context);
  }

  all({ withAbsent = false }: LoginFilter = {}): SavedLogin[] {
    const files = listClientDirectory(this.#io, 'machines').filter((file) => file.endsWith('.json'));
    const logins = files.flatMap((file) => this.get(file.slice(0, -'.json'.length)) ?? []);
    return logins.filter(({ isAbsent }) => withAbsent || isAbsent !== true);
  }

  /** Saves a login, and removes the login of any earlier node with the same hostname in the context. */
  save(login: SavedLogin): void {
    // A login that is saved for a new node may be the one that an absent node had.
    this.#write({ ...login, isAbsent: undefined });
    for (const { nodeId, hostname } of this.inContext(login.context, { withAbsent: true })) {
      if (hostname === login.hostname && nodeId !== login.nodeId) this.remove(nodeId);
    }
  }

  setAbsent(nodeId: string, isAbsent: boolean): void {
    const login = this.get(nodeId);
    if (login !== undefined && (login.isAbsent === true) !== isAbsent)
      this.#write({ ...login, isAbsent: isAbsent || undefined });
  }

  remove(nodeId: string): void {
    rmSync(this.#path(nodeId), { force: true });
  }

  #write(login: SavedLogin): void {
    replaceFile(this.#path(login.nodeId), JSON.stringify({ ...login, endpoint: formatEndpoint(login.endpoint) }));
  }

  #path(nodeId: string): string {
    return clientPath(this.#io, 'machines', `${encodeURIComponent(nodeId)}.json`);
  }
}
