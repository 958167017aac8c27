import { loadCompose, type ComposeRequest, type ComposeResult } from '../../load.ts';
import { bad, good } from '../../../values/parsed.ts';

/** Loads one Compose file as stack `s`. Every other file contains `A=b`, except those named `missing`. */
export function loadText(text: string, more: Partial<ComposeRequest> = {}): ComposeResult {
  return loadCompose({
    paths: ['c.yaml'],
    directory: '/project',
    stack: 's',
    profiles: ['on'],
    variables: { S: 'x' },
    home: '/home/me',
    digest: (data) => String(data.length),
    read: (path) =>
      path.endsWith('missing')
        ? { ...bad('no such file'), isMissing: true }
        : good(new TextEncoder().encode(path.endsWith('c.yaml') ? text : 'A=b')),
    ...more,
  });
}
