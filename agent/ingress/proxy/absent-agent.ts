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
/** How many tasks on other nodes take the requests of a backend. Each costs a rule, and the later ones also stand in for the earlier. */
const detoursMax = 3;

export const isAgentAbsent = '{ nbsrv(agent) eq 0 }';

/** The check fails 9 to 12 s after an exit: later than a restart takes, and before the leader declares the node down. */
export function agentBackend({ detoursMap }: ProxyFiles): string[] {
  return [
    'backend agent',
    'option tcp-check',
    `tcp-check expect string ${greeting}`,
    `server agent unix@/${socketName} check inter 3s downinter 1s fall 4 rise 1`,
    // This ACL exists only to load the map while there is no service.
    `acl has_detour be_name,map(${detoursMap}) -m found`,
  ];
}

/** A frontend's rule that picks the first detour to try. It goes by the client's address, so that a sticky service's visitor keeps one task. */
export const pickDetour = `http-request set-var(txn.detour) src,crc32,mod(${detoursMax}) if ${isAgentAbsent}`;

/** A backend's rules. HAProxy skips a detour that is down, and without any it balances over all tasks, including this node's. */
export function detourRules(backendId: string, { detoursMap }: ProxyFiles): string[] {
  return Array.from(
    { length: detoursMax },
    (_, turn) =>
      `use-server %[var(txn.detour),add(${turn}),mod(${detoursMax}),concat(/${backendId}),map(${detoursMap})] if { var(txn.detour) -m found }`,
  );
}

/**
 * The entries of the detours map, from `<number>/<backend>` to a slot such as `s2`. Only a backend with tasks both here and elsewhere has
 * any. `slots` has each server by its slot's full name.
 */
export function detoursOf(
  slots: ReadonlyMap<string, IngressServer>,
  ownTaskIds: ReadonlySet<string> = new Set(),
): Map<string, string> {
  const detours = new Map<string, string>();
  for (const [backendId, all] of Map.groupBy(slots, ([, { serviceId }]) => serviceId)) {
    const others = all.filter(([, { id }]) => !ownTaskIds.has(id));
    if (others.length === all.length) continue;
    // A lower weight marks a canary or a task on trial, which must not get a full share.
    const weightMax = others.reduce((max, [, { weight }]) => Math.max(max, weight), 0);
    const names = others
      .filter(([, { weight }]) => weight === weightMax)
      .map(([name]) => name.slice(backendId.length + 1))
      .toSorted();
    for (let turn = 0; turn < detoursMax; turn++) {
      const name = names[turn % names.length];
      if (name !== undefined) detours.set(`${turn}/${backendId}`, name);
    }
  }
  return detours;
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
