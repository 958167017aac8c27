import { formatEndpoint } from '../client/endpoint.ts';
import type { Target } from '../client/target.ts';
import type { Io } from '../io.ts';
import { LoginStore } from './logins.ts';

/** Appends the context's other machines to its endpoints, because any of them may have been promoted since it was added. */
export function withMachines(io: Io, target: Target): Target {
  const urls = new Set(target.endpoints.map(formatEndpoint));
  const logins = new LoginStore(io).inContext(target.name);
  const others = logins.filter(({ endpoint }) => !urls.has(formatEndpoint(endpoint)));
  // None of the machines is an endpoint: the context's name now stands for another cluster.
  if (others.length === logins.length) return target;
  const options = [target.sshOptions ?? [], ...others.map(({ sshOptions }) => sshOptions)];
  return {
    ...target,
    endpoints: [...target.endpoints, ...others.map(({ endpoint }) => endpoint)],
    sshOptions: [...new Map(options.map((words) => [words.join(' '), words])).values()].flat(),
  };
}
