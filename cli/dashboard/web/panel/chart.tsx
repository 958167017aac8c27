import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import Plot from 'uplot';
import type { Usage, UsageSample } from '../../api.ts';
import { colour } from '../theme.ts';

export interface Metric {
  readonly title: string;
  readonly field: keyof UsageSample;
  readonly format: (value: number) => string;
  /** The name of the line's colour in the theme. */
  readonly tone?: string;
  /** A second, fainter line, and its name. */
  readonly second?: readonly [keyof UsageSample, string];
}

interface ChartProps {
  readonly metric: Metric;
  readonly usage: Usage;
  /** The sample whose value the caption shows. */
  readonly sample: UsageSample | undefined;
  /** Whether the times are written below the chart. */
  readonly hasAxis: boolean;
  /** Called with the time under the pointer, or with undefined when the pointer leaves. */
  readonly onPoint: (atMs: number | undefined) => void;
}

const plotHeight = 40;
const axisHeight = 20;

/** A line chart of one metric, with a vertical line for each deploy. All charts on the page share one cursor. */
export function Chart({ metric, usage, sample, hasAxis, onPoint }: ChartProps): VNode {
  const { title, field, format, second } = metric;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot>(null);
  const shown = useRef(usage);
  shown.current = usage;
  useLayoutEffect(() => {
    if (!container.current) return undefined;
    const tone = colour(metric.tone ?? 'accent');
    const points = { show: false };
    const options: Plot.Options = {
      width: container.current.clientWidth,
      height: plotHeight + (hasAxis ? axisHeight : 0),
      padding: [2, 0, 0, 0],
      legend: { show: false },
      axes: [timeAxis(hasAxis), { show: false }],
      scales: {
        x: { range: () => [shown.current.sinceMs / 1000, shown.current.untilMs / 1000] },
        // Begin just below zero, so that a line at zero differs from a gap.
        y: { range: (_plot, _min, max) => [-0.05 * (max || 1), 1.05 * (max || 1)] },
      },
      cursor: { y: false, drag: { x: false }, sync: { key: 'usage' }, points: { size: 5 } },
      series: [
        {},
        { stroke: tone, fill: `${tone}22`, width: 1.5, points },
        ...(second ? [{ stroke: colour('muted'), width: 1, points }] : []),
      ],
      hooks: {
        setCursor: [
          (self) => {
            const { left = -1 } = self.cursor;
            onPoint(left < 0 ? undefined : 1000 * self.posToVal(left, 'x'));
          },
        ],
        draw: [(self) => drawDeploys(self, shown.current)],
      },
    };
    plot.current = new Plot(options, [[], [], []], container.current);
    return () => plot.current?.destroy();
  }, [hasAxis]);
  useLayoutEffect(() => plot.current?.setData(dataOf(usage, [field, second?.[0] ?? field])), [usage, hasAxis]);
  const text = (value: number | null | undefined): string =>
    value === null || value === undefined ? '–' : format(value);
  const values = usage.samples.flatMap((one) => one[field] ?? []);
  return (
    <figure>
      <figcaption>
        {title} <b>{text(sample?.[field])}</b>{' '}
        {second && (
          <small>
            {second[1]} {text(sample?.[second[0]])}
          </small>
        )}{' '}
        <small class="peak">{values.length > 0 && `max ${format(Math.max(...values))}`}</small>
      </figcaption>
      <div ref={container} />
    </figure>
  );
}

function timeAxis(isLabelled: boolean): Plot.Axis {
  return {
    size: isLabelled ? axisHeight : 0,
    gap: 4,
    space: 56,
    font: '11px system-ui, sans-serif',
    stroke: colour('muted'),
    ticks: { show: false },
    grid: { stroke: `${colour('border')}99`, width: 1 },
    values: (self, times) =>
      times.map((seconds) => {
        // Leave out a label that the edge of the chart would cut.
        const x = self.valToPos(seconds, 'x');
        return isLabelled && x > 16 && x < self.width - 16 ? new Date(1000 * seconds).toTimeString().slice(0, 5) : '';
      }),
  };
}

/** The samples as columns. A null after the last sample before a gap keeps the line from bridging it. */
function dataOf({ samples, stepMs }: Usage, fields: readonly (keyof UsageSample)[]): Plot.AlignedData {
  const rows = samples.flatMap((sample, index): Partial<UsageSample>[] => {
    const atMs = sample.atMs + stepMs;
    const isBeforeGap = (samples[index + 1]?.atMs ?? Infinity) > atMs;
    // Draw that last sample to the end of its step, so that a single sample is a line too.
    return isBeforeGap ? [sample, { ...sample, atMs: atMs - 1 }, { atMs }] : [sample];
  });
  return [rows.map(({ atMs = 0 }) => atMs / 1000), ...fields.map((field) => rows.map((row) => row[field] ?? null))];
}

function drawDeploys(plot: Plot, { deploys = [] }: Usage): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.strokeStyle = colour('network');
  ctx.lineWidth = 1.5 * devicePixelRatio;
  ctx.setLineDash([3 * devicePixelRatio, 2 * devicePixelRatio]);
  ctx.beginPath();
  for (const { atMs } of deploys) {
    const x = plot.valToPos(atMs / 1000, 'x', true);
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}
