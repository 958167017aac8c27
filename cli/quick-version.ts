import { connect } from 'node:net';
import { version } from '../proto/base/version.ts';
import { print, type Io } from './base/io.ts';

/**
 * `tsctl version` without anything else: scripts ask for it all the time, so it loads neither the command parser nor an HTTP client. Gives
 * the exit code: 4 when the agent does not answer.
 */
export async function printVersion(io: Io, socket: string): Promise<number> {
  print(io, `tsctl ${version}`);
  const agent = await askAgent(socket);
  print(io, agent === undefined ? `cannot connect to tsagent at ${socket}` : `tsagent ${agent}`);
  return agent === undefined ? 4 : 0;
}

const answerMsMax = 5000;

/** HTTP/1.0 ends its answer with the connection: nothing has to be parsed but the body. */
function askAgent(path: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    let answer = '';
    const socket = connect(path, () => socket.write('GET /version HTTP/1.0\r\n\r\n'));
    socket.setTimeout(answerMsMax, () => socket.destroy());
    socket.setEncoding('utf8').on('data', (chunk: string) => (answer += chunk));
    socket.on('error', () => resolve(undefined));
    socket.on('close', () => resolve(/"Version":"([^"]+)"/.exec(answer.slice(answer.indexOf('\r\n\r\n')))?.[1]));
  });
}
