import type { VNode } from 'preact';
import type { CardLine } from '../../view/graph.ts';
import { HealthIcon } from '../icons.tsx';

const circle = 'M2 8a6 6 0 1012 0A6 6 0 102 8';
const shapes = {
  denied: `${circle}M4 12l8-8`,
  audit: 'M1.5 8Q8 0 14.5 8Q8 16 1.5 8M8 7.5v1',
  rollout: 'M13.5 8a5.5 5.5 0 11-2-4.2M12.5 1.5v3h-3',
  domain: `${circle}h12M8 2q-4.5 6 0 12q4.5-6 0-12`,
  requests: 'M1.5 8.5h3l2-5 3 9 2-4h3',
  risk: 'M8 2l6.5 11.5h-13zM8 7v2.5m0 2v.01',
  neighbour: 'M8 2l6 3.5-6 3.5-6-3.5zM2 10l6 3.5 6-3.5',
};

/** The icon for a health, or for a neutral mark such as a rollout or a policy denial. */
export function Mark({ mark }: { readonly mark: CardLine['mark'] | 'neighbour' | 'risk' }): VNode {
  if (mark === 'ok' || mark === 'unknown' || mark === 'degraded' || mark === 'failed')
    return <HealthIcon health={mark} />;
  return (
    <svg class={`icon mark ${mark}`} viewBox="0 0 16 16" role="img" aria-label={mark}>
      <path d={shapes[mark]} />
    </svg>
  );
}
