import { connectionEntry, hostEntry, linkEntry, serviceEntry, type Entry } from './entries.ts';
import { isFaulty, worstFirst, worstHealth } from './health.ts';
import { describeTunnel, type Link, type Model } from './model.ts';
import { clockTime, shortList } from './text.ts';

/** With this many failing links, the host is the likelier cause, and is listed once in their place. */
const linksPerHostMin = 3;

/** Everything that is wrong, with causes before their effects. */
export function problemsOf(model: Model): Entry[] {
  const hosts = model.hosts
    .filter(isFaulty)
    .map((host) => ({ ...hostEntry(host), title: `Host ${host.name} is ${host.state}` }));
  const services = model.services.filter(isFaulty).map((service) => ({
    ...serviceEntry(service),
    title: `${service.name}: ${service.state}`,
    detail: model.tasksOf(service.id).find(isFaulty)?.message ?? service.progress?.message ?? service.rollout,
  }));
  const connections = model.connections.filter(isFaulty).map(connectionEntry);
  return [hosts, linkProblems(model), services, connections].flatMap((entries) => worstFirst(entries));
}

function linkProblems({ links, hosts }: Model): Entry[] {
  let rest = links.filter((link) => isFaulty(link) && link.from.health !== 'failed' && link.to.health !== 'failed');
  const problems: Entry[] = [];
  for (const host of hosts) {
    const isOwn = ({ from, to }: Link): boolean => from === host || to === host;
    const own = rest.filter(isOwn);
    if (own.length < linksPerHostMin) continue;
    rest = rest.filter((link) => !isOwn(link));
    const others = own.map(({ from, to }) => (from === host ? to : from));
    problems.push({
      title: `${host.name} has ${own.length} failing links`,
      detail: `To ${shortList(others.map(({ name }) => name))}`,
      health: worstHealth(own),
      selection: { kind: 'tunnels', from: [host.id], to: others.map(({ id }) => id) },
    });
  }
  return [...problems, ...rest.map(linkProblem)];
}

function linkProblem(link: Link): Entry {
  const [tunnel] = link.tunnels;
  const affected = shortList(link.flows.filter(isFaulty).flatMap(({ from, to }) => [from.name, to.name]));
  return {
    ...linkEntry(link),
    title: `Link ${link.name} ${link.health === 'failed' ? 'is' : tunnel?.blackHole ? 'has an' : 'has'} ${describeTunnel(tunnel)}`,
    detail: `Since ${clockTime(tunnel?.sinceMs ?? 0)}${affected && ` · affects ${affected}`}`,
  };
}
