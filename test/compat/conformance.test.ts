import assert from 'node:assert/strict';
import { request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import * as z from 'zod';
import { until } from '../../deploy/lab/index.ts';
import { calls } from './api-calls.ts';
import type { Call } from './api-calls.ts';
import { operations, problemsOf } from './api-shapes.ts';
import type { Answer } from './api-shapes.ts';
import { noClient, openDockerHosts } from './docker-host.ts';
import type { DockerHosts } from './docker-host.ts';

/** The agent's answers beside what Docker's reference says of them. Needs root. */

async function ask(
  socketPath: string,
  { operation, path, body }: Call,
  last: ReadonlyMap<string, string>,
): Promise<Answer> {
  const [method = '', pattern = ''] = operation.split(' ');
  const target = (path ?? pattern).replace(/\$(\w+)/g, (_, name: string) => last.get(name) ?? '');
  const isArchive = Buffer.isBuffer(body);
  const type = isArchive ? 'application/x-tar' : 'application/json';
  const headers = body === undefined ? {} : { 'Content-Type': type };
  return new Promise((resolve, reject) => {
    request({ socketPath, method, path: encodeURI(target), headers }, (response) => {
      buffer(response)
        .then((data) =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: parse(data.toString()) }),
        )
        .catch(reject);
    })
      .on('error', reject)
      .end(isArchive ? body : JSON.stringify(body));
  });
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

const identified = z.object({ Id: z.string(), ID: z.string(), Version: z.object({ Index: z.number() }) }).partial();

/** What the next questions may name. */
function remember(body: unknown, last: Map<string, string>): void {
  const { data } = identified.safeParse(Array.isArray(body) ? body[0] : body);
  const id = data?.ID ?? data?.Id;
  if (id !== undefined) last.set('id', id);
  if (data?.Version !== undefined) last.set('version', `${data.Version.Index}`);
}

/** A new cluster changes in the background: its node reports in, which makes a new version, and tasks follow their service. */
function askWhenSettled(socket: string, call: Call, last: Map<string, string>): Promise<Answer> {
  return until(`${call.operation} has settled`, async () => {
    const answer = await ask(socket, call, last);
    const text = JSON.stringify(answer.body);
    if (text === '[]' && ['GET /nodes', 'GET /tasks'].includes(call.operation)) return undefined;
    if (!text.includes('update out of sequence')) return answer;
    const inspect = { operation: `GET ${call.path?.replace(/\/update.*/, '')}`, status: 200 };
    remember((await ask(socket, inspect, last)).body, last);
    return undefined;
  });
}

describe("Docker's reference of the Engine API", { skip: noClient }, () => {
  let hosts: DockerHosts;
  before(async () => (hosts = await openDockerHosts(1)));
  after(() => hosts.close());

  it('is held in every endpoint, also by refusals', async () => {
    const socket = await hosts.socketOf('h1');
    const last = new Map<string, string>();
    const problems: string[] = [];
    for (const call of calls) {
      const answer = await askWhenSettled(socket, call, last);
      remember(answer.body, last);
      const found = problemsOf(call.operation, answer);
      if (answer.status !== call.status) found.unshift(`status ${answer.status}: ${JSON.stringify(answer.body)}`);
      problems.push(...found.map((text) => `${call.operation} ${call.path ?? ''} (${call.status}): ${text}`));
    }
    assert.deepEqual(problems, []);
  });

  it('has no endpoint that nobody asks', () => {
    const asked = new Set(calls.map(({ operation }) => operation));
    assert.deepEqual(
      operations.filter((operation) => !asked.has(operation)),
      [],
    );
  });
});
