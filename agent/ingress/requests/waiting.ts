/** Reads the requests that wait for a task's response headers from HAProxy's list of streams. No counter has them until they end. */
import { serviceIdOfBackend } from '../../../proto/model/routes/ingress-nodes.ts';
import type { WaitingRequest } from '../../../proto/model/routes/unanswered.ts';
import { responseTimeoutMinutes } from '../proxy/forwarding.ts';
import { originalOf } from '../proxy/twins.ts';
import type { Reading } from './counters.ts';

export const streamsCommand = 'show sess';

/** `AN_RES_WAIT_HTTP` in HAProxy's `channel-t.h`: the response's headers have not arrived. */
const awaitsHeaders = 0x40_0000;
/** `CF_EOI` in the same file: the request has arrived whole. */
const hasWholeRequest = 0x4000_0000;

/**
 * A stream's address is reused, but a later stream has a higher `epoch`, which every listing raises. Its `age` can include the idle time of
 * its connection, so the wait is taken from the rest of the response timeout. That is `rx` in HAProxy 2.6, where it also runs during an
 * upload, and `rex` in HAProxy 3.0.
 */
const streamLine =
  /^(\w+): .*? be=(\S+) srv=(\S+) \S+ epoch=(\w+) .*? rq\[f=(\w+)h.*? rp\[.*?an=(\w+)h(?:,(rx)=|,ax=.*? scb=\[.*?rex=)(?=\d)(?:(\d+)m)?(?:(\d+)s)?/gm;

/** Parses the answer to `streamsCommand`. `reading` is the same worker's. */
export function parseWaiting(answer: string, { pid, servers }: Reading): WaitingRequest[] {
  return Array.from(answer.matchAll(streamLine)).flatMap((match) => {
    const [, address, backend = '', slot, epoch, requestFlags = '', analysers = '', rx, minutes = 0, seconds = 0] =
      match;
    const server = servers.get(`${originalOf(backend)}/${slot}`);
    const isUploading = rx !== undefined && (parseInt(requestFlags, 16) & hasWholeRequest) === 0;
    if (server === undefined || isUploading || (parseInt(analysers, 16) & awaitsHeaders) === 0) return [];
    // HAProxy rounds the rest down to a second, so up to one more may be left.
    const waitedSeconds = 60 * (responseTimeoutMinutes - Number(minutes)) - Number(seconds) - 1;
    return {
      id: `${pid}/${address}/${epoch}`,
      serviceId: serviceIdOfBackend(server.backend),
      taskId: server.taskId,
      waitedMs: 1000 * Math.max(0, waitedSeconds),
    };
  });
}
