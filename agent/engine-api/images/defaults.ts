import type { ContainerDefaults } from '../../image/index.ts';
import { mergeImage, type ContainerConfig } from '../../runtime/index.ts';
import { showHealthCheck } from '../containers/show.ts';
import { defined } from '../defined.ts';
import { containerConfig } from '../mapping/container.ts';
import { key, type Json } from '../mapping/mapping.ts';
import { number, texts } from '../mapping/values.ts';

/** The settings of a committed image. As in Docker, the request overrides the container as a container overrides its image. */
export function committedDefaults(config: ContainerConfig, body: Json): ContainerDefaults {
  const request = containerConfig.read(body, {});
  return {
    ...toDefaults(mergeImage(request, toDefaults(config))),
    ...defined({
      Shell: request.shell,
      OnBuild: key('OnBuild', texts).read(body, {}),
      StopTimeout: key('StopTimeout', number).read(body, {}),
    }),
  };
}

function toDefaults(config: ContainerConfig): ContainerDefaults {
  const exposed = config.network?.exposedPorts ?? [];
  const volumes = config.declaredVolumes ?? [];
  return defined({
    User: config.user,
    ExposedPorts: exposed.length === 0 ? undefined : Object.fromEntries(exposed.map((port) => [port, {}])),
    Env: config.env,
    Entrypoint: config.entrypoint,
    Cmd: config.command,
    Volumes: volumes.length === 0 ? undefined : Object.fromEntries(volumes.map((path) => [path, {}])),
    WorkingDir: config.workingDir,
    Labels: { ...config.labels },
    StopSignal: config.stopSignal,
    Healthcheck: config.healthcheck === undefined ? undefined : showHealthCheck(config.healthcheck),
  });
}
