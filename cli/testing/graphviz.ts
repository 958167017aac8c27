import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';

const dotPath = findProgram('dot');

export const needsGraphviz = skipUnless(dotPath, 'graphviz is not installed');

/** A piece of text, with the position of its centre in pixels from the top left. */
export interface DrawnText {
  readonly text: string;
  readonly colour: string;
  readonly x: number;
  readonly y: number;
}

export interface Drawing {
  readonly width: number;
  readonly height: number;
  readonly texts: readonly DrawnText[];
}

interface Operation {
  readonly op: string;
  readonly color?: string;
  readonly text?: string;
  readonly pt?: readonly [number, number];
  readonly width?: number;
}

const pixelsPerPoint = 96 / 72;

/** Runs the real Graphviz. A warning is an error. */
export async function runGraphviz(source: string, format: string): Promise<string> {
  const running = promisify(execFile)(dotPath ?? 'dot', [`-T${format}`], { maxBuffer: Infinity });
  running.child.stdin?.end(source);
  const { stdout, stderr } = await running;
  if (stderr !== '') throw new Error(`Graphviz: ${stderr}`);
  return stdout;
}

/** The size of the PNG that Graphviz would make, and the text in it. */
export async function layOutDot(source: string): Promise<Drawing> {
  const layout: { bb: string; objects: Record<'_ldraw_', Operation[]>[] } = JSON.parse(
    await runGraphviz(source, 'json'),
  );
  const [, , width = 0, height = 0] = layout.bb.split(',').map((points) => Number(points) * pixelsPerPoint);
  let colour = '';
  const texts = layout.objects
    .flatMap((object) => object['_ldraw_'])
    .flatMap(({ op, color = '', text = '', pt: [x, y] = [0, 0], width: span = 0 }) => {
      if (op === 'c') colour = color;
      if (text.trim() === '') return [];
      return { text: text.trim(), colour, x: (x + span / 2) * pixelsPerPoint, y: height - y * pixelsPerPoint };
    });
  return { width, height, texts };
}
