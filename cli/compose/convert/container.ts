import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { HealthCheckInput } from '../../../proto/gen/tallship/v1/HealthCheck.ts';
import type { Ulimit } from '../../../proto/gen/tallship/v1/Ulimit.ts';
import type { Fields } from '../fields.ts';
import { stackLabel, type Conversion } from '../project.ts';
import { bad, good, type Parsed } from '../values/parsed.ts';
import { parseCount, parseDuration, parseFlag, parseSize } from '../values/quantity.ts';
import { splitWords } from '../values/words.ts';

/** Everything of a service that concerns the program and its surroundings, but for mounts, secrets and configs. */
export function convertContainer(service: Fields, conversion: Conversion): ContainerSpecInput {
  const init = service.parsed('init', parseFlag);
  const stopGraceMs = service.parsed('stop_grace_period', parseDuration);
  const oomScoreAdj = service.parsed('oom_score_adj', (text) => parseCount(text, { min: -1000, max: 1000 }));
  const healthCheck = convertHealthCheck(service.table('healthcheck'));
  return {
    image: service.text('image') ?? '',
    command: words(service, 'entrypoint'),
    args: words(service, 'command'),
    env: environmentOf(service),
    workingDir: service.text('working_dir') ?? '',
    user: service.text('user') ?? '',
    groups: service.texts('group_add'),
    hostname: service.text('hostname') ?? '',
    labels: { ...service.pairs('labels'), [stackLabel]: conversion.stack },
    stopSignal: service.text('stop_signal') ?? '',
    ...(stopGraceMs === undefined ? {} : { stopGraceMs }),
    tty: service.parsed('tty', parseFlag) ?? false,
    openStdin: service.parsed('stdin_open', parseFlag) ?? false,
    readOnly: service.parsed('read_only', parseFlag) ?? false,
    ...(init === undefined ? {} : { init }),
    ...(healthCheck === undefined ? {} : { healthCheck }),
    capAdd: service.texts('cap_add'),
    capDrop: service.texts('cap_drop'),
    sysctls: service.pairs('sysctls'),
    ulimits: convertUlimits(service, conversion),
    extraHosts: extraHostsOf(service),
    dns: { servers: service.texts('dns'), search: service.texts('dns_search'), options: service.texts('dns_opt') },
    privileged: service.parsed('privileged', parseFlag) ?? false,
    devices: devicesOf(service),
    securityOpt: service.texts('security_opt'),
    shmSizeBytes: service.parsed('shm_size', parseSize) ?? 0,
    ...(oomScoreAdj === undefined ? {} : { oomScoreAdj }),
    pidMode: service.parsed('pid', sharedOrPrivate) ?? '',
    ipcMode: service.parsed('ipc', sharedOrPrivate) ?? '',
  };
}

/** A program and its arguments: a list as it is, a text split as a shell would. */
function words(service: Fields, key: string): string[] {
  const value = service.take(key);
  if (value?.kind !== 'scalar') return service.texts(key);
  return (
    service.parsed(key, (text) => {
      const split = splitWords(text);
      return split === undefined ? bad('a quote is not closed') : good(split);
    }) ?? []
  );
}

function sharedOrPrivate(text: string): Parsed<string> {
  if (text === 'host') return good('host');
  if (text === 'private') return good('');
  return bad(
    `'${text}' cannot be had in a cluster, where the other container may run elsewhere; choose host or private`,
  );
}

/** The loader has resolved env files and inherited variables; a name that still has no value stays unset. */
function environmentOf(service: Fields): string[] {
  return service
    .entries('environment')
    .flatMap(([name, { value }]) => (value.kind === 'scalar' && value.value !== null ? [`${name}=${value.text}`] : []));
}

function convertHealthCheck(fields: Fields | undefined): HealthCheckInput | undefined {
  if (fields === undefined) return undefined;
  const isOff = fields.parsed('disable', parseFlag) ?? false;
  const test = fields.take('test');
  const check = {
    test: test?.kind === 'scalar' ? ['CMD-SHELL', test.text] : fields.texts('test'),
    intervalMs: fields.parsed('interval', parseDuration) ?? 0,
    timeoutMs: fields.parsed('timeout', parseDuration) ?? 0,
    retries: fields.parsed('retries', parseCount) ?? 0,
    startPeriodMs: fields.parsed('start_period', parseDuration) ?? 0,
    startIntervalMs: fields.parsed('start_interval', parseDuration) ?? 0,
  };
  const [kind] = check.test;
  if (kind !== undefined && !['CMD', 'CMD-SHELL', 'NONE'].includes(kind)) {
    fields.refuse('test', `a list begins with CMD, CMD-SHELL or NONE, not with '${kind}'`);
  }
  fields.finish();
  return isOff ? { test: ['NONE'] } : check;
}

function convertUlimits(service: Fields, { report }: Conversion): Ulimit[] {
  const limit = (text: string): Parsed<number> =>
    text === '-1' ? good(-1) : parseCount(text, { max: Number.MAX_SAFE_INTEGER });
  return service.entries('ulimits').flatMap(([name, { at, value }]) => {
    if (value.kind === 'table') {
      const fields = service.tableOf(value, `ulimits.${name}`);
      const [soft, hard] = [fields.parsed('soft', limit), fields.parsed('hard', limit)];
      fields.finish();
      return soft === undefined || hard === undefined ? [] : [{ name, soft, hard }];
    }
    const both = limit(value.kind === 'scalar' ? value.text : '');
    if (both.ok) return [{ name, soft: both.value, hard: both.value }];
    report(at, `${service.path}.ulimits.${name}: ${both.reason}`);
    return [];
  });
}

function extraHostsOf(service: Fields): string[] {
  return service.entries('extra_hosts').flatMap(([name, { value }]) => {
    const addresses = value.kind === 'list' ? value.items : [value];
    return addresses.flatMap((address) =>
      address.kind === 'scalar' ? [`${name}:${address.text.replace(/^\[(.*)\]$/, '$1')}`] : [],
    );
  });
}

function devicesOf(service: Fields): string[] {
  return service.list('devices').flatMap((item) => {
    if (item.kind === 'scalar') return [item.text];
    if (item.kind !== 'table') return [];
    const fields = service.tableOf(item, 'devices');
    const source = fields.text('source') ?? '';
    const device = [source, fields.text('target') ?? source, fields.text('permissions') ?? 'rwm'].join(':');
    fields.finish();
    return [device];
  });
}
