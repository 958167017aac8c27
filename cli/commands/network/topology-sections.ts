import { failureCount, type Flow, type FlowPeer } from '../../../proto/model/health/telemetry.ts';
import type { Problem } from '../../dashboard/api.ts';
import { markedEntries } from '../../dashboard/view/entries.ts';
import { worstFirst } from '../../dashboard/view/health.ts';
import type { Model } from '../../dashboard/view/model.ts';
import type { Picture } from '../../dashboard/view/topology.ts';
import { counted, decimalSize } from '../../output/units.ts';
import { describeRequests, proxyName, type Traffic } from '../../topology/traffic.ts';
import type { Section } from './topology-dot.ts';

type Line = Section['lines'][number];

/** The faults of the hosts and services in a picture. That of a whole cluster also gets the problems that name neither. */
export function problemSection(model: Model, { columns, bands }: Picture, isWhole: boolean): Section {
  const drawn = new Set(
    [...columns, ...bands.flatMap(({ rows }) => rows)].flatMap(({ selection }) =>
      selection && 'id' in selection ? selection.id : [],
    ),
  );
  const isDrawn = (ids: readonly string[]): boolean => isWhole || ids.some((id) => drawn.has(id));
  const isOwn = ({ serviceIds, nodeIds }: Problem): boolean => isDrawn(serviceIds.length > 0 ? serviceIds : nodeIds);
  const lines =
    model.problems?.filter(isOwn).map(({ health, title }) => ({ health, text: title })) ??
    markedEntries(model)
      .filter(({ selection }) => isDrawn('id' in selection ? [selection.id] : [...selection.from, ...selection.to]))
      .map(({ health, title, detail }) => ({ health, text: `${title}: ${detail}` }));
  return { title: 'Problems', lines, command: model.problems ? 'tsctl status' : 'tsctl network outages' };
}

/** The flows and the proxy's requests, with those that failed first, and then the largest. */
export function trafficSection({ flows, requests, warnings, error }: Traffic): Section {
  const bytesOf = ({ bytesSent, bytesReceived }: Flow): number => bytesSent + bytesReceived;
  const gap = error === undefined ? warnings.length > 0 && `incomplete: ${warnings[0]}` : `not shown: ${error}`;
  const lines = worstFirst<Line>([
    ...(gap === false ? [] : [{ health: 'unknown' as const, text: gap }]),
    ...requests.map((one) => ({
      health: one.errors > 0 ? ('failed' as const) : ('ok' as const),
      text: `${proxyName} → ${one.service}: ${describeRequests(one)}`,
    })),
    ...flows.toSorted((a, b) => bytesOf(b) - bytesOf(a)).map(describeFlow),
  ]);
  return { title: 'Traffic', lines, command: 'tsctl network flows' };
}

function describeFlow(flow: Flow & { readonly dnsError?: string }): Line {
  const { source, destination, protocol, port, connections, bytesSent, bytesReceived, denial, dnsError } = flow;
  const nameOf = ({ name, address }: FlowPeer): string => name || address;
  const ends = `${nameOf(source)} → ${nameOf(destination)}`;
  if (dnsError !== undefined) return { health: 'failed', text: `${ends} dns: ${connections} ${dnsError}` };
  const failures = failureCount(flow);
  const facts = [
    denial && `${denial.audit ? 'would be denied' : 'denied'} by ${denial.rule}`,
    failures > 0 && counted(failures, 'failure'),
  ].filter(Boolean);
  const outcome = facts.join(', ') || decimalSize(bytesSent + bytesReceived);
  return {
    health: failures > 0 || denial?.audit === false ? 'failed' : 'ok',
    text: `${ends} ${port === 0 ? protocol : `${port}/${protocol}`}: ${outcome}`,
  };
}
