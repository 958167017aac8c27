/**
 * What the proxy does while its agent is stopped or frozen. The node's own tasks then cannot look up names, and nothing checks them. The
 * agent may have had no chance to say so, so HAProxy finds out by itself, and has its instructions in advance.
 */
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import type { ProxyFiles } from './files.ts';

const socketName = 'agent.sock';
const greeting = 'present';
/** How many tasks on other nodes take the requests of a backend. Each costs a rule. One that is down is skipped. */
const fallbacksMax = 3;

export const isAgentAbsent = '{ nbsrv(agent) eq 0 }';

/** The check fails 9 to 12 s after an exit: later than a restart takes, and before the leader declares the node down. */
export function agentBackend({ fallbacksMap }: ProxyFiles): string[] {
  return [
    'backend agent',
    'option tcp-check',
    `tcp-check expect string ${greeting}`,
    `server agent unix@/${socketName} check inter 3s downinter 1s fall 4 rise 1`,
    // This ACL exists only to load the map while there is no service.
    `acl has_fallback be_name,map(${fallbacksMap}) -m found`,
  ];
}

/** A frontend's rule that picks the first fallback by the client's address, so that a sticky service's visitor keeps one task. */
export const pickFallback = `http-request set-var(txn.fallback) src,crc32,mod(${fallbacksMax}) if ${isAgentAbsent}`;

/** A backend's rules. HAProxy skips a fallback that is down, and without any it balances over all tasks, including this node's. */
export function fallbackRules(backendId: string, { fallbacksMap }: ProxyFiles): string[] {
  return Array.from(
    { length: fallbacksMax },
    (_, turn) =>
      `use-server %[var(txn.fallback),add(${turn}),mod(${fallbacksMax}),concat(/${backendId}),map(${fallbacksMap})] if { var(txn.fallback) -m found }`,
  );
}

/**
 * The entries of the fallbacks map, from `<number>/<backend>` to a slot such as `s2`. Only a backend with tasks both here and elsewhere
 * has any. `slots` has each server by its slot's full name.
 */
export function fallbacksOf(
  slots: ReadonlyMap<string, IngressServer>,
  ownTaskIds: ReadonlySet<string> = new Set(),
): Map<string, string> {
  const fallbacks = new Map<string, string>();
  for (const [backendId, all] of Map.groupBy(slots, ([, { serviceId }]) => serviceId)) {
    const others = all.filter(([, { id }]) => !ownTaskIds.has(id));
    if (others.length === all.length) continue;
    // A lower weight marks a canary or a task on trial, which must not get a full share.
    const weightMax = others.reduce((max, [, { weight }]) => Math.max(max, weight), 0);
    const names = others
      .filter(([, { weight }]) => weight === weightMax)
      .map(([name]) => name.slice(backendId.length + 1))
      .toSorted();
    for (let turn = 0; turn < fallbacksMax; turn++) {
      const name = names[turn % names.length];
      if (name !== undefined) fallbacks.set(`${turn}/${backendId}`, name);
    }
  }
  return fallbacks;
}

/** Answers HAProxy's check of the agent, in the directory to which the workers are chrooted. */
export class AgentSocket {
  readonly #root: string;
  #server: Server | undefined;

  constructor({ root }: ProxyFiles) {
    this.#root = root;
  }

  /** Starts to listen, also after the socket's file was deleted. */
  async ensure(): Promise<void> {
    const path = join(this.#root, socketName);
    if (this.#server?.listening === true && existsSync(path)) return;
    this.close();
    mkdirSync(this.#root, { recursive: true, mode: 0o755 });
    rmSync(path, { force: true });
    this.#server = createServer((socket) => socket.on('error', () => undefined).end(greeting, () => socket.destroy()));
    await once(this.#server.listen(path).unref(), 'listening');
    // Make the socket writable by all, because the proxy runs as another user. Only root and the proxy can reach its directory.
    chmodSync(path, 0o666);
  }

  close(): void {
    this.#server?.close();
    this.#server = undefined;
  }
}
