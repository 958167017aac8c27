import { hash } from 'node:crypto';
import { join } from 'node:path';

const names = {
  config: 'haproxy.cfg',
  /** HAProxy's standard output and error. */
  output: 'haproxy.log',
  pid: 'haproxy.pid',
  masterSocket: 'master.sock',
  workerSocket: 'worker.sock',
  /** The directory to which HAProxy's workers are chrooted. */
  root: 'root',
  routesMap: 'routes.map',
  wildcardsMap: 'wildcards.map',
  challengesMap: 'challenges.map',
  /** Maps `<service ID>/<slot>` to the ID of the last task in that slot. */
  tasksMap: 'tasks.map',
  /** The slots to use while the agent is absent; see `absent-agent.ts`. */
  fallbacksMap: 'fallbacks.map',
  /** The facts that decide the answer to a load balancer's check. */
  healthMap: 'health.map',
  bucketsMap: 'buckets.map',
  trustedList: 'trusted.list',
  certificateList: 'certificates.list',
  certificates: 'certificates',
  pages: 'pages',
  placeholder: 'placeholder.pem',
} as const;

export type ProxyFiles = Readonly<Record<keyof typeof names, string>>;

export function proxyFiles(runDirectory: string): ProxyFiles {
  return Object.fromEntries(Object.entries(names).map(([key, name]) => [key, join(runDirectory, name)])) as ProxyFiles;
}

/** The path of a certificate's file. It is named by its index in the configuration, so that no ID becomes part of a path. */
export function certificateFile(files: ProxyFiles, index: number): string {
  return join(files.certificates, `${index}.pem`);
}

export function pageFile(files: ProxyFiles, page: string): string {
  return join(files.pages, `${hash('sha256', page)}.html`);
}
