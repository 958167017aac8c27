import { createServer } from 'node:net';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { SimulatedAgent, type AgentIdentity } from './agent.ts';

/** The load generator: `generator.ts SOCKET MANAGER…`. A client sends a JSON list of agents to add, and gets a `LoadStatus`. */

export type LoadStatus = Readonly<
  Record<keyof SimulatedAgent['counts'] | 'connected' | 'behind' | 'version' | 'cpuMs' | 'stallMs', number>
>;

const joiningMax = 8;
const [path = '', ...managers] = process.argv.slice(2);
const agents: SimulatedAgent[] = [];

/** All agents are silent while this process stalls. */
const stalls = monitorEventLoopDelay({ resolution: 100 });
stalls.enable();

const turnDialsMax = 4;
let turnDials = 0;

/** One process does the TLS handshakes of all hosts, and too many at once would all time out. An agent that gets none tries later. */
function managersToDial(): readonly string[] {
  if (turnDials === 0) setImmediate(() => (turnDials = 0));
  turnDials += 1;
  return turnDials > turnDialsMax ? [] : managers;
}

function sum(count: (agent: SimulatedAgent) => number | boolean): number {
  return agents.reduce((total, agent) => total + Number(count(agent)), 0);
}

function status(): LoadStatus {
  const newest = new Map<string, number>();
  for (const { networks } of agents) {
    for (const [id, version] of networks.versions) newest.set(id, Math.max(version, newest.get(id) ?? 0));
  }
  const { user, system } = process.cpuUsage();
  return {
    connected: sum(({ session }) => session.connected),
    behind: sum(
      ({ networks }) =>
        networks.partial.size > 0 || networks.versions.entries().some(([id, version]) => version !== newest.get(id)),
    ),
    version: Math.max(0, ...newest.values()),
    sessions: sum(({ counts }) => counts.sessions),
    assigned: sum(({ counts }) => counts.assigned),
    running: sum(({ counts }) => counts.running),
    stopped: sum(({ counts }) => counts.stopped),
    stallMs: Math.round(stalls.max / 1e6),
    cpuMs: (user + system) / 1000,
  };
}

async function add(identities: readonly AgentIdentity[]): Promise<void> {
  for (const identity of identities) {
    while (sum(({ session }) => !session.connected) >= joiningMax) await sleep(20);
    const agent = new SimulatedAgent(identity, managersToDial);
    agents.push(agent);
    agent.session.start();
  }
}

createServer({ allowHalfOpen: true }, (socket) => {
  let request = '';
  socket.on('data', (data) => (request += data.toString()));
  socket.on('end', () => {
    socket.end(JSON.stringify(status()));
    void add(JSON.parse(request));
  });
}).listen(path);
