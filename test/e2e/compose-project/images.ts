import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageRecipe } from '../../../deploy/stacks/make-image.ts';

export const nginxImage: ImageRecipe = {
  name: 'library/nginx:latest',
  programs: ['/usr/sbin/nginx'],
  command: ['sh', '-c', 'mkdir -p /var/lib/nginx /var/log/nginx && exec nginx -g "daemon off;"'],
  exposedPorts: ['80/tcp'],
};

/** Substitutes for the official images, made of this machine's PostgreSQL, nginx and Traefik. */
export function officialImages(traefik: string): ImageRecipe[] {
  return [
    postgresImage(),
    nginxImage,
    // Traefik needs the dynamic loader, which ldd lists only for programs that also have libraries.
    {
      name: 'library/traefik:v3',
      programs: [traefik, '/usr/bin/env'],
      entrypoint: [traefik],
      command: [],
      exposedPorts: ['80/tcp'],
    },
  ];
}

export function postgresImage(): ImageRecipe {
  const [postgres = ''] = globSync('/usr/lib/postgresql/*');
  return {
    name: 'library/postgres:15',
    programs: ['postgres', 'initdb', 'psql', 'pg_isready'].map((name) => `${postgres}/bin/${name}`),
    files: [
      `${postgres}/lib/plpgsql.so`,
      `${postgres}/lib/dict_snowball.so`,
      postgres.replace('/lib/', '/share/'),
      '/usr/share/zoneinfo/UTC',
    ],
    overlay: join(import.meta.dirname, 'postgres'),
    environment: [`PATH=${postgres}/bin:/bin`],
    command: ['start-postgres'],
    exposedPorts: ['5432/tcp'],
  };
}
