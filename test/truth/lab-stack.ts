/** The stack of `plan.ts` for real hosts. Its programs are in `image`, and misbehave while the control directory has a certain file. */
import { join } from 'node:path';
import type { ImageRecipe } from '../../deploy/stacks/make-image.ts';
import { logLines } from './plan.ts';
import type { Attempt } from './player.ts';

/** An attempt of the visitor, or of the writer if it has the number of a row. */
export interface LabAttempt extends Attempt {
  readonly row: number | undefined;
}

export const releases = ['good', 'next', 'crashing', 'failing'] as const;
export type Release = (typeof releases)[number];

export const domains = { web: 'shop.test', auth: 'auth.test' } as const;
/** The host of the database's volume. */
export const databaseHost = 'h2';
/** The router's port on which the notification target listens. */
export const alertsPort = 8099;
const memoryLimitMebibytes = 64;

export function imageOf(release: Release): ImageRecipe {
  const lines = Object.entries(logLines).map(([name, text]) => `LOG_${name}=${text}`);
  return {
    name: `test/truth:${release}`,
    programs: [],
    overlay: join(import.meta.dirname, 'image'),
    environment: ['PATH=/bin', `RELEASE=${release}`, `PEAK_MEBIBYTES=${1.5 * memoryLimitMebibytes}`, ...lines],
    command: [],
  };
}

export interface StackOptions {
  /** The image of every service but `web`. */
  readonly image: string;
  readonly webImage: string;
  readonly controlDirectory: string;
  /** The first deploy places the database with a constraint. After that, only its volume keeps it there. */
  readonly isFirst: boolean;
}

export function composeFile({ image, webImage, controlDirectory, isFirst }: StackOptions): string {
  const control = `${controlDirectory}:/control:ro`;
  const routed = (domain: string): object => ({
    'tallship.domain': domain,
    'tallship.domain.port': '80',
    'tallship.domain.https': 'off',
  });
  const web = {
    image: webImage,
    command: ['serve', 'web'],
    environment: { TASK: '{{.Task.ID}}', DATABASE_URL: 'http://db' },
    volumes: [control],
    depends_on: ['db'],
    healthcheck: { test: ['CMD', 'check'], interval: '5s', retries: 2 },
    deploy: { replicas: 3, labels: routed(domains.web), resources: { limits: { memory: `${memoryLimitMebibytes}M` } } },
  };
  const db = {
    image,
    command: ['serve', 'db'],
    volumes: [control, 'data:/data'],
    deploy: isFirst ? { placement: { constraints: [`node.hostname==${databaseHost}`] } } : {},
  };
  const auth = { image, command: ['serve', 'auth'], deploy: { labels: routed(domains.auth) } };
  const report = {
    image,
    command: ['report'],
    volumes: [control],
    deploy: {
      mode: 'replicated-job',
      labels: { 'tallship.schedule': '* * * * *' },
      restart_policy: { condition: 'none' },
    },
  };
  return JSON.stringify({ services: { web, db, auth, report }, volumes: { data: {} } });
}
