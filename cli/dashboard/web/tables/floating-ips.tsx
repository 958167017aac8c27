import type { VNode } from 'preact';
import type { Problem } from '../../api.ts';
import { rated } from '../../view/problems.ts';
import { clockTime, shortList } from '../../view/text.ts';
import { useRequest } from '../use-request.ts';
import { State, usagePeriodMs } from './table.tsx';

const reasonsMax = 5;

export function FloatingIps({ problems }: { readonly problems: readonly Problem[] }): VNode {
  const { data = [], error } = useRequest('floating-ips', {}, usagePeriodMs);
  if (error) return <p class="warning degraded">Floating IPs are unavailable: {error}</p>;
  const about = (address: string): Problem[] => problems.filter(({ object }) => object === address);
  return (
    <>
      {data.map(({ address, state, holder, sinceMs, standbys, reasons }) => (
        <section class="floating-ip" aria-label={`Floating IP ${address}`}>
          <small>Floating IP</small> <b>{address}</b>{' '}
          <State {...(about(address).length > 0 ? rated(state, about(address)) : state)} />{' '}
          {holder && [
            <>
              on <b>{holder}</b>
            </>,
            <small>
              {` since ${clockTime(sinceMs)} · `}
              {standbys.length === 0 ? 'no standby' : `standby: ${shortList(standbys)}`}
            </small>,
          ]}
          {about(address).map(({ title }) => (
            <div class="hint">{title}</div>
          ))}
          {reasons.slice(0, reasonsMax).map((reason) => (
            <div class="hint">{reason}</div>
          ))}
        </section>
      ))}
    </>
  );
}
