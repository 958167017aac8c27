import { globSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { ImageRecipe } from '../../../deploy/stacks/make-image.ts';
import { postgresImage } from '../compose-project/images.ts';

export const psycopg = '/usr/lib/python3/dist-packages/psycopg2';

/** Substitutes for the official images that the tutorial names, made of this machine's PostgreSQL and Python. */
export function tutorialImages(): ImageRecipe[] {
  const postgres = postgresImage();
  const library = realpathSync('/usr/bin/python3').replace('/bin/', '/lib/');
  const packages = 'collections,email,encodings,html,http,importlib,json,lib-dynload,logging,re,urllib';
  return [
    { ...postgres, name: 'library/postgres:17', environment: [...(postgres.environment ?? []), 'PGHOST=/tmp'] },
    {
      name: 'library/python:3.13-alpine',
      // psql brings the libraries that psycopg2 loads.
      programs: ['/usr/bin/python3', ...postgres.programs.filter((path) => path.endsWith('/psql'))],
      files: [psycopg, ...globSync(`${library}/{*.py,${packages}}`)],
      overlay: join(import.meta.dirname, 'python'),
      command: ['python'],
    },
  ];
}
