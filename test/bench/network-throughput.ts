import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { trafficPort, type ServicePath } from './network-service.ts';

const iperf = (namespace: string, options: string) =>
  promisify(execFile)('nsenter', [`--net=${namespace}`, 'iperf3', ...options.split(' ')], { timeout: 30_000 });

type Route = Pick<ServicePath, 'address' | 'port'> & Record<'server' | 'client', { readonly namespace: string }>;

/** Gbit/s of one iperf3 stream. By default the stream is short, and each end is pinned to a CPU of its own. */
export async function measureThroughput(
  { server, client, address, port }: Route,
  clientOptions: string = '-A 1 -n 64M',
): Promise<number> {
  const serving = iperf(server.namespace, `-s -1 --forceflush -A 0 -p ${trafficPort}`);
  const listening = new Promise<void>((resolve) =>
    serving.child.stdout?.on('data', (text) => String(text).includes('listening') && resolve()),
  );
  await Promise.race([listening, serving]);
  const [{ stdout }] = await Promise.all([
    iperf(client.namespace, `-J ${clientOptions} -c ${address} -p ${port}`),
    serving,
  ]);
  const report: { end: { sum_received: { bits_per_second: number } } } = JSON.parse(stdout);
  return report.end.sum_received.bits_per_second / 1e9;
}
