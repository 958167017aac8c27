/** Judges each step on the way from a URL to a task. */
import { closestWord } from '../../../proto/base/text/closest-word.ts';
import type { IngressNodeStatus } from '../../../proto/gen/tallship/v1/IngressNodeStatus.ts';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { routeFaultKindOf } from '../../../proto/model/legacy/error-kinds.ts';
import { domainLabel, domainPortLabel } from '../../../proto/model/routes/domain-labels.ts';
import { coversHost, formatRoute } from '../../../proto/model/routes/domain-name.ts';
import type { Answer, Outcome } from './url-probe.ts';

/** The result of one step of a URL trace. The keys are those of `network trace -o json`. Only a check that failed has `advice`. */
export interface UrlCheck {
  readonly step: 'route' | 'dns' | 'proxy' | 'certificate' | 'task';
  readonly detail: string;
  readonly advice?: string;
  /** Set if the step could not be tested, because an earlier step failed. */
  readonly isUntested?: true;
  /** Set if the step worked for this request, although the proxies report that it fails for others. */
  readonly isDegraded?: true;
}

export interface Probed {
  readonly address: string;
  /** The result of requesting the proxy's health endpoint at this address. */
  readonly outcome: Outcome;
}

const errors: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network unreachable',
  EPROTO: 'TLS handshake failed',
  ABORT_ERR: 'timed out',
};

export function checkRoute(url: URL, route: RouteStatus | undefined, routes: readonly RouteStatus[]): UrlCheck {
  const step = 'route';
  if (route === undefined) {
    const siblings = routes.filter(({ host }) => coversHost(host, url.hostname)).map(formatRoute);
    const hosts = routes.map(({ host }) => host);
    const similar = closestWord(url.hostname, hosts, 4);
    const add = `add it to the label ${domainLabel} of a service, and deploy`;
    if (siblings.length > 0)
      return {
        step,
        detail: `no route has the path ${url.pathname}`,
        advice: `use ${siblings.join(' or ')}, or ${add}`,
      };
    const advice = similar === undefined ? add : `use ${similar}, or ${add}`;
    return { step, detail: `no service has the domain ${url.hostname}`, advice };
  }
  const { service, port, health, error, https } = route;
  if (health === 'inactive') return { step, detail: error, advice: `correct the labels of ${service}, and deploy` };
  if (url.protocol === 'https:' && https === 'off')
    return {
      step,
      detail: `${service} has HTTPS turned off`,
      advice: `use http://, or remove the label ${domainLabel}.https`,
    };
  return { step, detail: `${formatRoute(route)} leads to ${service}, port ${port}` };
}

/** Checks that the host has addresses. `probed` are the results of asking for the proxy at those addresses. */
export function checkDns(
  host: string,
  found: readonly string[] | { readonly error: string },
  { nodes, settings }: IngressOverview,
  probed: readonly Probed[] = [],
): UrlCheck {
  const step = 'dns';
  if (!('error' in found)) {
    const detail = `${host} resolves to ${found.map((one) => nameOf(one, nodes)).join(', ')}`;
    const wrong = failuresOf(probed)
      .filter(({ outcome }) => !expectsProxyProtocol(outcome, settings))
      .filter(({ address }) => !nodes.some((node) => node.address === address))
      .map(({ address }) => address);
    if (wrong.length === 0) return { step, detail };
    const which = wrong.length === found.length ? 'there' : `at ${wrong.join(', ')}`;
    return { step, detail: `${detail}, but no ingress node answers ${which}`, advice: pointAt(host, nodes) };
  }
  if (found.error === 'ENOTFOUND') return { step, detail: `${host} has no address`, advice: pointAt(host, nodes) };
  return { step, detail: `cannot resolve ${host} (${found.error})`, advice: "check this machine's DNS servers" };
}

export function isProxy(outcome: Outcome): outcome is Answer {
  return 'status' in outcome && outcome.status === 200 && outcome.body.trim() === 'ok';
}

/** The addresses at which no proxy answers. */
function failuresOf(probed: readonly Probed[]): Probed[] {
  const hasWorking = probed.some(({ outcome }) => isProxy(outcome));
  // If another address works, an address that this machine has no route to counts as untested, because many clients have no IPv6.
  const isUntested = (outcome: Outcome): boolean =>
    hasWorking && 'error' in outcome && ['ENETUNREACH', 'EADDRNOTAVAIL'].includes(outcome.error);
  return probed.filter(({ outcome }) => !isProxy(outcome) && !isUntested(outcome));
}

/** Whether the outcome may come from a proxy that closed the connection because it lacked a PROXY protocol header. */
function expectsProxyProtocol(outcome: Outcome, { proxyProtocol }: IngressOverview['settings']): boolean {
  return proxyProtocol && 'error' in outcome && outcome.error === 'ECONNRESET';
}

/**
 * Checks that the ingress proxy answers at the domain's addresses. Only the answer counts, because an address need not be a node's: it may
 * be a floating IP, a load balancer or a router.
 */
export function checkProxies(url: URL, probed: readonly Probed[], { nodes, settings }: IngressOverview): UrlCheck {
  const step = 'proxy';
  const port = url.port || (url.protocol === 'https:' ? 443 : 80);
  const working = probed.filter(({ outcome }) => isProxy(outcome)).map(({ address }) => nameOf(address, nodes));
  const [failed] = failuresOf(probed);
  if (failed === undefined) {
    const untested = probed
      .filter(({ outcome }) => !isProxy(outcome))
      .map(({ address }) => `; this machine has no route to ${address}`);
    return { step, detail: `answers on port ${port} at ${working.join(', ')}${untested.join('')}` };
  }
  const { address, outcome } = failed;
  const node = nodes.find((one) => one.address === address);
  const where = `port ${port} of ${nameOf(address, nodes)}`;
  if (node !== undefined && node.state !== 'failed' && 'status' in outcome && outcome.status === 503)
    return {
      step,
      detail: `${where} fails the health check (HTTP 503)`,
      advice: `run \`tsctl status\`, which says what is wrong with ${node.hostname}`,
    };
  const detail =
    'error' in outcome
      ? `${where}: ${errors[outcome.error] ?? outcome.error}`
      : `another server answers on ${where} (HTTP ${outcome.status})`;
  // The error of a proxy that is serving only says that it cannot be reached, which the trace has found too.
  const fault = node === undefined || node.state === 'serving' ? '' : node.error;
  if (expectsProxyProtocol(outcome, settings) && fault === '')
    return {
      step,
      detail: `${detail}; the PROXY protocol is expected from ${settings.trustedProxies.join(', ')}`,
      advice:
        'trace from another address, or check that the trusted proxies are exactly the load balancers that send it',
    };
  if (node === undefined)
    return { step, detail: `${detail}; no ingress node has that address`, advice: pointAt(url.hostname, nodes) };
  if (node.state === 'down')
    return {
      step,
      detail: `${detail}; the node is down`,
      advice: `start ${node.hostname}, or remove its address from DNS`,
    };
  if (fault !== '') return { step, detail: `${detail}; ${fault}`, advice: `fix that on ${node.hostname}` };
  return { step, detail, advice: `open port ${port} in the firewalls between this machine and ${node.hostname}` };
}

/** Checks the route's certificate. `answer` is undefined if no proxy could be asked. */
export function checkCertificate({ certificate }: RouteStatus, answer: Answer | undefined): UrlCheck {
  const step = 'certificate';
  const { state = 'pending', issuer = '', expiresAtMs = 0, error = '', source } = certificate ?? {};
  const day = new Date(expiresAtMs).toISOString().slice(0, 10);
  const cause = error === '' ? '' : `: ${error}`;
  const own = 'add your own with `tsctl ingress cert add`';
  const advice = error === '' ? 'wait a minute; `tsctl ingress ls` shows the progress' : `fix that, or ${own}`;
  if (issuer === '' && expiresAtMs === 0) return { step, detail: `there is none yet${cause}`, advice };
  if (state === 'expired')
    return {
      step,
      detail: `expired on ${day}${cause}`,
      advice: source === 'own' ? 'add a new one with `tsctl ingress cert add`' : advice,
    };
  const detail = `issued by ${issuer}, valid until ${day}${error === '' ? '' : `; renewal fails${cause}`}`;
  if (answer === undefined) return { step, detail: `${detail}; no proxy has served it`, isUntested: true };
  if (answer.untrusted === undefined) return { step, detail };
  const fix = answer.untrusted.includes('ALTNAME')
    ? 'another certificate is served; check `tsctl ingress nodes` and your load balancer'
    : 'for a private authority, set NODE_EXTRA_CA_CERTS to its certificate; otherwise add the whole chain';
  return { step, detail: `${detail}, but this machine does not trust it (${answer.untrusted})`, advice: fix };
}

/** Checks that the route's service has ready tasks and answers the request. `outcome` is undefined if no proxy could be asked. */
export function checkTask(route: RouteStatus, outcome: Outcome | undefined): UrlCheck {
  const step = 'task';
  const { service, readyTasks, desiredTasks, error } = route;
  const ready = `${readyTasks} of ${desiredTasks} tasks ready`;
  const logs = `see \`tsctl service logs ${service}\``;
  if (route.health === 'maintenance') return { step, detail: 'the proxy shows the maintenance page', advice: error };
  // A healthy route without ready tasks is not a fault, because a redirect needs no tasks.
  const lacksTasks = readyTasks === 0 && route.health !== 'healthy';
  if (lacksTasks && desiredTasks === 0) return { step, detail: `${service} has no tasks`, advice: 'start or scale it' };
  if (lacksTasks)
    return { step, detail: error || ready, advice: labelAdvice(route) ?? `see \`tsctl service ps ${service}\`` };
  const cause = error === '' ? '' : `; ${error}`;
  const advice = error === '' ? logs : (labelAdvice(route) ?? 'see `tsctl status`');
  // The proxies' own reports need no request from this machine.
  if (outcome === undefined && ['down', 'degraded'].includes(route.health))
    return { step, detail: ready + cause, advice };
  if (outcome === undefined) return { step, detail: `${ready}; no request was sent`, isUntested: true };
  if ('error' in outcome)
    return { step, detail: `${ready}, but no response: ${errors[outcome.error] ?? outcome.error}${cause}`, advice };
  const detail = `${ready}; HTTP ${outcome.status} in ${outcome.tookMs.toFixed(0)} ms${cause}`;
  if (outcome.status >= 500 || route.health === 'down') return { step, detail, advice };
  return { step, detail, ...(route.health === 'degraded' && error !== '' && { isDegraded: true }) };
}

/** Advice on the service's labels if the route's error points to a wrong port or protocol, and otherwise undefined. */
function labelAdvice({ error, errorKind, service, stack, readyTasks }: RouteStatus): string | undefined {
  const kind = routeFaultKindOf(errorKind, error);
  if (kind === 'ROUTE_FAULT_LABELS') return `correct the labels of ${service}, and deploy`;
  if (kind !== 'ROUTE_FAULT_REFUSED') return undefined;
  const ports = stack === '' ? '' : `; \`tsctl stack status ${stack}\` shows the ports that it listens on`;
  const restart = `; if the label is right, the application has stopped listening, so restart it with \`tsctl service update --force ${service}\``;
  return `check the label ${domainPortLabel} of ${service}${ports}${readyTasks > 0 ? restart : ''}`;
}

function nameOf(address: string, nodes: readonly IngressNodeStatus[]): string {
  const node = nodes.find((one) => one.address === address);
  return node === undefined ? address : `${address} (${node.hostname})`;
}

function pointAt(host: string, nodes: readonly IngressNodeStatus[]): string {
  if (nodes.length === 0) return 'no node meets the ingress constraints; change them with `tsctl ingress configure`';
  const some = nodes.slice(0, 3).map(({ address }) => nameOf(address, nodes));
  return `point the DNS records of ${host} at an address that reaches an ingress node, such as ${some.join(', ')}`;
}
