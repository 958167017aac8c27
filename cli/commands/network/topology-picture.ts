import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Context } from '../../context.ts';
import type { StoredObjects } from '../../dashboard/source/objects.ts';
import { pictureOf, type Subject } from '../../dashboard/view/topology.ts';
import { collectWorkloads } from '../../topology/collect.ts';
import type { Topology } from '../../topology/model.ts';
import type { Traffic } from '../../topology/traffic.ts';
import type { Past } from './past-topology.ts';
import { dotOf } from './topology-dot.ts';
import { pastModel, presentModel } from './topology-model.ts';
import { problemSection, trafficSection } from './topology-sections.ts';

export interface PictureInput {
  readonly topology: Topology;
  readonly traffic: Traffic;
  readonly past: Past | undefined;
  /** All problems of the leader's list. */
  readonly listed: readonly OpenProblem[] | undefined;
  readonly subject?: Subject;
}

/** The output of `network topology -o dot`. */
export async function drawDot(context: Context, input: PictureInput): Promise<string> {
  const { topology, traffic, past, listed = [], subject } = input;
  const model = past
    ? pastModel(past.snapshot, past.outages, past.snapshot.atMs)
    : presentModel(await readRecords(context), topology, listed, context.io.clock.now());
  const picture = pictureOf(model, subject);
  return dotOf(picture, [problemSection(model, picture, subject === undefined), trafficSection(traffic)]);
}

async function readRecords(context: Context): Promise<StoredObjects> {
  const control = context.hasManager ? await context.control() : undefined;
  const [workloads, nodes = [], endpoints = []] = await Promise.all([
    collectWorkloads(context),
    control?.list('NODE'),
    control?.list('ENDPOINT'),
  ]);
  return { ...workloads, nodes, endpoints };
}
