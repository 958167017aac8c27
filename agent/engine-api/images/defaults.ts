import * as z from 'zod';
import type { ContainerDefaults } from '../../image/index.ts';
import type { ContainerConfig } from '../../runtime/index.ts';
import { showHealthCheck } from '../containers/show.ts';
import { defined } from '../defined.ts';
import { command, map, text, texts } from '../schema.ts';

export const commitBody = z.object({
  User: text,
  Env: texts,
  Entrypoint: command,
  Cmd: command,
  WorkingDir: text,
  Labels: map,
  StopSignal: text,
});

/** A container's settings as those of an image, with what the client wants otherwise. */
export function toDefaults(config: ContainerConfig, change: z.infer<typeof commitBody> | undefined): ContainerDefaults {
  const exposed = config.network?.exposedPorts ?? [];
  const volumes = config.declaredVolumes ?? [];
  return defined({
    User: change?.User ?? config.user,
    ExposedPorts: exposed.length === 0 ? undefined : Object.fromEntries(exposed.map((port) => [port, {}])),
    Env: change?.Env ?? config.env,
    Entrypoint: change?.Entrypoint ?? config.entrypoint,
    Cmd: change?.Cmd ?? config.command,
    Volumes: volumes.length === 0 ? undefined : Object.fromEntries(volumes.map((path) => [path, {}])),
    WorkingDir: change?.WorkingDir ?? config.workingDir,
    Labels: { ...config.labels, ...change?.Labels },
    StopSignal: change?.StopSignal ?? config.stopSignal,
    Healthcheck: config.healthcheck === undefined ? undefined : showHealthCheck(config.healthcheck),
  });
}
