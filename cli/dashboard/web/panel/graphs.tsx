import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { binarySize } from '../../../output/units.ts';
import type { Usage, UsageQuery } from '../../api.ts';
import { capitalized, clockTime, duration, latency, minuteTime, percent, perSecond } from '../../view/text.ts';
import { spansMs } from '../time-slider.tsx';
import { useRequest } from '../use-request.ts';
import { Chart, type Metric } from './chart.tsx';
import type { Page } from './parts.tsx';

const requestMetrics: readonly Metric[] = [
  { title: 'Requests', field: 'requestsPerSecond', format: perSecond },
  { title: 'Errors', field: 'errorPercent', format: percent, tone: 'failed' },
  { title: 'Latency p95', field: 'latencyP95Ms', format: latency, second: ['latencyP50Ms', 'p50'] },
];
const resourceMetrics: readonly Metric[] = [
  { title: 'CPU', field: 'cpuPercent', format: percent },
  { title: 'Memory', field: 'memoryBytes', format: binarySize },
];

/** The graphs are loaded again after each step, within these limits. */
const periodMs = { min: 5000, max: 60_000 };
const deploysListedMax = 2;

/** The graphs of a service or a host, over the range that ends at the time which the page shows. */
export function Graphs({ page, kind, id }: { readonly page: Page } & Omit<UsageQuery, 'spanMs'>): VNode {
  const { atMs, theme, spanMs, setSpanMs } = page;
  const [reloadMs, setReloadMs] = useState(periodMs.min);
  const { data, error, isLoading } = useRequest(
    'usage',
    { [kind]: id, span: spanMs, at: atMs },
    atMs ? undefined : reloadMs,
  );
  useEffect(() => setReloadMs(Math.min(periodMs.max, data?.stepMs ?? periodMs.min)), [data?.stepMs]);
  return (
    <section aria-label="Graphs" class="graphs">
      <h3>
        Graphs
        <span class="spans" role="group" aria-label="Range of the graphs">
          {spansMs.map((span) => (
            <button aria-pressed={span === spanMs} onClick={() => setSpanMs(span)}>
              {duration(span)}
            </button>
          ))}
        </span>
      </h3>
      {error === undefined && data !== undefined && data.samples.length > 0 ? (
        <Charts key={theme} usage={data} />
      ) : (
        <p class="hint">{error ?? (isLoading ? 'Loading…' : 'Nothing was measured in this period.')}</p>
      )}
    </section>
  );
}

function Charts({ usage }: { readonly usage: Usage }): VNode {
  const { samples, stepMs, deploys } = usage;
  const [pointedMs, setPointedMs] = useState<number>();
  const sample =
    pointedMs === undefined
      ? samples.at(-1)
      : samples.find(({ atMs }) => atMs <= pointedMs && pointedMs < atMs + stepMs);
  const metrics = [...(samples[0]?.requestsPerSecond === undefined ? [] : requestMetrics), ...resourceMetrics];
  const distance = ({ atMs }: { readonly atMs: number }): number => Math.abs(atMs - (pointedMs ?? usage.untilMs));
  const nearest = deploys?.toSorted((a, b) => distance(a) - distance(b)).slice(0, deploysListedMax);
  return (
    <>
      {metrics.map((metric) => (
        <Chart
          key={metric.field}
          {...{ metric, usage, sample }}
          hasAxis={metric === metrics.at(-1)}
          onPoint={setPointedMs}
        />
      ))}
      <small>
        {sample ? `Values: average of ${duration(stepMs)} from ${clockTime(sample.atMs)}` : 'Not measured at this time'}
      </small>
      <ul class="deploys" aria-label="Deploys">
        {nearest?.map(({ atMs, text }) => (
          <li>
            <time>{minuteTime(atMs)}</time> {capitalized(text)}
          </li>
        ))}
      </ul>
      {deploys === undefined && <p class="hint">Deploys are not marked, because the timeline cannot be read.</p>}
    </>
  );
}
