import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { deflateRawSync } from 'node:zlib';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import type { ReportBatchInput } from '../../../proto/gen/tallship/v1/ReportBatch.ts';
import { encode, serve } from '../../../proto/rpc/index.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import type { FlowRow } from './flow-rows.ts';

function report(sequence: number, startMs: number): NodeReportInput {
  const [source, destination] = ['web', 'db'].map((name) => ({ kind: 'service', name, service: name }));
  const flow = { source: { ...source }, destination: { ...destination }, protocol: 'tcp', port: 5432 };
  const flows = [{ ...flow, connections: sequence }];
  return { nodeId: 'n', hostname: 'h1', runId: 'r', sequence, startMs, endMs: startMs + 5000, flows };
}

const directory = await mkdtemp(join(tmpdir(), 'ts-cli-'));
const socket = join(directory, 'manager.sock');
const env = { TALLSHIP_MANAGER_SOCKET: socket, TALLSHIP_AGENT_SOCKET: join(directory, 'none.sock'), HOME: directory };
const server = await serve({
  address: `unix:${socket}`,
  onError: () => undefined,
  services: {
    Telemetry: {
      async *ReadFlows({ sinceMs, follow }): AsyncGenerator<ReportBatchInput> {
        const packedReports = [deflateRawSync(encode('NodeReport', report(1, sinceMs)))];
        yield { reports: [report(2, sinceMs + 5000)], packedReports };
        yield { caughtUp: true };
        if (!follow) return;
        yield { reports: [report(4, sinceMs + 10_000)] };
        yield { reports: [report(5, sinceMs + 60_000)] };
      },
      async *ReadStats(): AsyncGenerator<ReportBatchInput> {},
      async *ReadUsage(): AsyncGenerator<never> {},
      GetTopology: async () => ({}),
      ListOutages: async () => ({}),
      GetTimeline: async () => ({}),
    },
  },
});
after(async () => {
  await server.stop(100);
  await rm(directory, { recursive: true });
});

test('--follow adds up the stored reports, then prints each new one and warns of a gap before it', async () => {
  const { code, out, err } = await runTsctl('network flows --follow --since 2m -o json', { env });
  const rows = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as FlowRow);
  assert.deepEqual([code, rows.map(({ connections }) => connections)], [0, [3, 4, 5]]);
  assert.match(err, /^warning: h1: no reports from [^\n]*\n$/);
});

test('--follow prints the header of its table once, and applies filters to new reports', async () => {
  const follow = async (filter: string): Promise<string> =>
    (await runTsctl(`network flows --follow --filter ${filter}`, { env })).out;
  assert.match(await follow('port=5432'), /^TIME +SOURCE.*\n(\d\d:\d\d:\d\d +web +db +5432\/tcp .*\n){3}$/);
  assert.match(await follow('port=80'), /^TIME +SOURCE.*\n$/);
});
