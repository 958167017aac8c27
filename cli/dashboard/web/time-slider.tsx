import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { History } from '../api.ts';
import { momentOf, outageEntry } from '../view/outages.ts';
import { clockTime, duration } from '../view/text.ts';
import { useKeys } from './use-keys.ts';

interface TimeSliderProps {
  readonly history: History | undefined;
  /** The selected past time, or undefined for the present. */
  readonly atMs: number | undefined;
  readonly onChange: (atMs: number | undefined) => void;
}

export const dayMs = 86_400_000;
export const spansMs = [900_000, 3_600_000, dayMs / 4, dayMs];
const stepMs = 1000;
const jumpMs = 10_000;

export function TimeSlider({ history, atMs, onChange }: TimeSliderProps): VNode {
  const [chosenMs, setChosenMs] = useState(3_600_000);
  const { nowMs = Date.now(), oldestMs = nowMs, outages = [] } = history ?? {};
  const spanMs = spansMs.find((span) => span >= Math.max(chosenMs, nowMs - (atMs ?? nowMs))) ?? dayMs;
  const max = Math.ceil(nowMs / stepMs) * stepMs;
  const min = Math.min(max - stepMs, Math.ceil(Math.max(oldestMs, nowMs - spanMs) / stepMs) * stepMs);
  const move = (toMs: number): void => onChange(toMs >= max || !history ? undefined : Math.max(oldestMs, toMs));
  useKeys({ '[': () => move((atMs ?? max) - jumpMs), ']': () => move((atMs ?? max) + jumpMs), l: () => move(max) });
  const percent = (ms: number): number => Math.round((1000 * (Math.max(min, ms) - min)) / (max - min)) / 10;
  // Keep one mark for each position on the slider, because the outages of a failed host's links would all be drawn in the same place.
  const marks = new Map(
    outages
      .filter(({ endMs = max }) => endMs > min)
      .map((one) => [`${percent(one.startMs)} ${percent(one.endMs ?? max)}`, one]),
  );
  return (
    <footer>
      <select
        aria-label="Time range"
        value={spanMs}
        onChange={({ currentTarget }) => {
          const span = Number(currentTarget.value);
          setChosenMs(span);
          if (atMs !== undefined && atMs < nowMs - span) move(max);
        }}
      >
        {spansMs.map((span) => (
          <option value={span}>Last {duration(span)}</option>
        ))}
      </select>
      <time>{clockTime(min)}</time>
      <div class="track">
        <div class="marks">
          {[...marks.values()].map((outage) => {
            const { title, detail } = outageEntry(outage);
            const style = {
              left: `${percent(outage.startMs)}%`,
              width: `${percent(outage.endMs ?? max) - percent(outage.startMs)}%`,
            };
            return (
              <button
                class={outage.health}
                style={style}
                tabIndex={-1}
                title={`${title}: ${detail}`}
                onClick={() => onChange(momentOf(outage))}
              />
            );
          })}
        </div>
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={atMs === undefined ? 'now' : clockTime(atMs)}
          disabled={history === undefined}
          {...{ min, max, step: stepMs }}
          value={atMs ?? max}
          onInput={({ currentTarget }) => move(currentTarget.valueAsNumber)}
        />
      </div>
      <time>now</time>
      <button class="primary" disabled={atMs === undefined} onClick={() => move(max)}>
        Back to live
      </button>
    </footer>
  );
}
