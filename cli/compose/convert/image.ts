import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { Platform } from '../../../proto/gen/tallship/v1/Platform.ts';
import { architectureOf } from '../../../proto/model/index.ts';
import type { Fields } from '../fields.ts';
import type { Conversion } from '../project.ts';
import { bad, good, type Parsed } from '../../values/parsed.ts';
import { parseDuration } from '../../values/quantity.ts';

/** Which image a service runs and when it is pulled, and the node platforms that can run it. */
export function convertImage(
  service: Fields,
  key: string,
  conversion: Conversion,
): { readonly container: ContainerSpecInput; readonly platforms: Platform[] } {
  const image = service.text('image') || (service.has('build') ? `${conversion.stack}-${key}`.toLowerCase() : '');
  if (image === '') service.refuse('image', 'image or build is required');
  const platform = service.optional('platform', parsePlatform) ?? '';
  const [os = '', architecture] = platform.split('/');
  return {
    container: { image, platform, ...pullPolicyOf(service, conversion) },
    platforms: architecture === undefined ? [] : [{ os, architecture }],
  };
}

function parsePlatform(text: string): Parsed<string> {
  const [, architecture, variant = ''] = /^(?:linux\/)?(\w+)(\/v?[\d.]+)?$/.exec(text.toLowerCase()) ?? [];
  if (architecture === undefined || ['windows', 'darwin', 'wasi'].includes(architecture)) {
    return bad(`unsupported platform '${text}'; nodes run Linux images, such as linux/amd64 or linux/arm64`);
  }
  return good(architecture === 'linux' ? '' : `linux/${architectureOf(architecture)}${variant}`);
}

const namedPeriods = new Map([
  ['daily', '1d'],
  ['weekly', '1w'],
]);

function pullPolicyOf(service: Fields, { warn }: Conversion): ContainerSpecInput | undefined {
  const refreshMs = service.optional('pull_refresh_after', parseDuration);
  if (refreshMs !== undefined && service.text('pull_policy') !== 'refresh') {
    warn(service.positionOf('pull_refresh_after'), 'pull_refresh_after has no effect without pull_policy: refresh');
  }
  return service.optional('pull_policy', (text): Parsed<ContainerSpecInput> => {
    if (['missing', 'if_not_present'].includes(text)) return good({ pullPolicy: 'missing' });
    if (['always', 'never', 'build'].includes(text)) return good({ pullPolicy: text });
    const period =
      text === 'refresh' ? good(refreshMs ?? 0) : parseDuration(namedPeriods.get(text) ?? text.replace(/^every_/, ''));
    return period.ok
      ? good({ pullPolicy: 'refresh', pullRefreshMs: period.value })
      : bad(`invalid policy '${text}'; use always, never, missing, build, daily, weekly or every_<duration>`);
  });
}
