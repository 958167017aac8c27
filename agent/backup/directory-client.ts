import type { IncomingMessage, ServerResponse } from 'node:http';
import { connect, type ClientHttp2Session } from 'node:http2';
import type { ByteStreams } from '../host/index.ts';
import { duplexOf, sessionOptions, windowBytes } from './link.ts';
import { openRestPort, type RestPort } from './rest-port.ts';

/** Offers restic a loopback port, and passes its requests over `link` to `serveDirectory` on the node that has the repository. */
export function connectDirectory(link: ByteStreams): Promise<RestPort> {
  const session = connect('http://repository', { createConnection: () => duplexOf(link), ...sessionOptions });
  // Ignore session errors here, because a broken link also fails each request and cancels the step.
  session.on('error', () => undefined).on('connect', () => session.setLocalWindowSize(windowBytes));
  return openRestPort(
    (request, response) => {
      if (session.closed || session.destroyed) response.writeHead(502).end();
      else forward(session, request, response);
    },
    () => session.destroy(),
  );
}

function forward(session: ClientHttp2Session, request: IncomingMessage, response: ServerResponse): void {
  const { range, 'content-length': length } = request.headers;
  const headers = { ':method': request.method, ':path': request.url, range, 'content-length': length };
  const stream = session.request(headers, { endStream: request.method !== 'POST' });
  stream.on('error', () => response.destroy());
  response.on('close', () => stream.destroy());
  stream.on('response', ({ ':status': status = 502, ...rest }) => {
    // Put the reason for a failure in the status line, because restic prints the status line but not the body.
    const reason = typeof rest['reason'] === 'string' ? rest['reason'] : undefined;
    stream.pipe(response.writeHead(status, reason, Object.fromEntries(Object.entries(rest))));
  });
  if (request.method === 'POST') request.pipe(stream);
}
