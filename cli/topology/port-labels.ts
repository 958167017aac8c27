import type { ObservedPort } from '../../proto/model/index.ts';
import { formatPorts, mergePorts } from '../../proto/model/network/port-range.ts';

/** Published ports as text, such as `8080/tcp` and `127.0.0.1:5000-5999/udp`, without duplicates. */
export function labelsOfPorts(ports: readonly ObservedPort[]): string[] {
  const distinct = new Map(
    ports.map(({ protocol, hostIp, port }) => [
      `${hostIp} ${port}/${protocol}`,
      { protocol, hostIp, publishedPort: port, targetPort: port },
    ]),
  );
  return mergePorts([...distinct.values()]).map(
    (range) => `${range.hostIp && `${range.hostIp}:`}${formatPorts(range, 'publishedPort')}/${range.protocol}`,
  );
}
