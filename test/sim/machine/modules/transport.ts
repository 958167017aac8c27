import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { Transport as RealTransport, type HttpRequest, type HttpResponse } from '../../../../proto/http/transport.ts';
import { currentProcess } from '../process.ts';

export * from '../../../../proto/http/transport.ts';

/** In a world that has sites, no request leaves the simulation. */
export class Transport extends RealTransport {
  override async send(request: HttpRequest): Promise<HttpResponse> {
    const process = currentProcess();
    const sites = process?.machine.network.sites;
    if (process === undefined || sites === undefined) return super.send(request);
    const { url, method, body: sent } = request;
    await process.wait(20);
    const site = sites.get(url.hostname);
    if (site === undefined) throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    const {
      status,
      headers = {},
      body = '',
    } = await site({ method, url, body: Buffer.isBuffer(sent) ? String(sent) : '' });
    return {
      status,
      headers,
      url,
      body: Object.assign(Readable.from([Buffer.from(body)]), { headers }) as IncomingMessage,
    };
  }
}
