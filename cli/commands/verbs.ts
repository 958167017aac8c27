import type { Command } from 'commander';
import type { Context } from '../context.ts';

export interface Verb {
  readonly summary: string;
  readonly group: string;
  /** Loads the code of this verb alone: that is what keeps the start fast. */
  readonly load: () => Promise<(context: Context) => Command>;
  /** Speaks to one host: takes `--node`. */
  readonly onHost?: true;
}

type Load = Verb['load'];

function inCluster(summary: string, load: Load): Verb {
  return { summary, group: 'Cluster:', load };
}

/** Verbs that speak to one host: this one, or another with `--node`. */
function onHost(group: string): (summary: string, load: Load) => Verb {
  return (summary, load) => ({ summary, group, load, onHost: true });
}

const containers = onHost('Containers of a host (this one, or another with --node):');
const images = onHost('Images of a host:');
const host = onHost('A host itself:');

/** Everything that may follow `tsctl`, in the order of the help. */
export const verbs: Readonly<Record<string, Verb>> = {
  cluster: inCluster('Make, join and leave a cluster', async () => (await import('./cluster.ts')).clusterCommand),
  node: inCluster('Manage the hosts of the cluster', async () => (await import('./node.ts')).nodeCommand),
  stack: inCluster('Run what Compose files say', async () => (await import('./stack/index.ts')).stackCommand),
  service: inCluster('Run images on the cluster', async () => (await import('./service/index.ts')).serviceCommand),
  task: inCluster('Look at the tasks of services', async () => (await import('./task.ts')).taskCommand),
  secret: inCluster('Manage passwords and keys', async () => (await import('./data.ts')).secretCommand),
  config: inCluster('Manage files that services read', async () => (await import('./data.ts')).configCommand),
  network: {
    ...inCluster('Manage and draw networks', async () => (await import('./network/index.ts')).networkCommand),
    onHost: true,
  },
  events: {
    ...inCluster('Show what happens', async () => (await import('./events.ts')).eventsCommand),
    onHost: true,
  },

  run: containers('Make a container and run it', async () => (await import('./container/run.ts')).runCommand),
  exec: containers(
    'Run a program in a running container',
    async () => (await import('./container/start.ts')).execCommand,
  ),
  ps: containers('List containers', async () => (await import('./container/list.ts')).listCommand),
  logs: containers('Show what a container wrote', async () => (await import('./container/show.ts')).logsCommand),
  create: containers('Make a container', async () => (await import('./container/run.ts')).createCommand),
  start: containers('Start containers', async () => (await import('./container/start.ts')).startCommand),
  stop: containers('Stop containers', async () => (await import('./container/lifecycle.ts')).stopCommand),
  restart: containers(
    'Stop and start containers',
    async () => (await import('./container/lifecycle.ts')).restartCommand,
  ),
  kill: containers('Send containers a signal', async () => (await import('./container/lifecycle.ts')).killCommand),
  pause: containers('Freeze containers', async () => (await import('./container/lifecycle.ts')).pauseCommand),
  unpause: containers('Let containers go on', async () => (await import('./container/lifecycle.ts')).unpauseCommand),
  rm: containers('Remove containers', async () => (await import('./container/lifecycle.ts')).removeCommand),
  wait: containers('Wait until containers end', async () => (await import('./container/lifecycle.ts')).waitCommand),
  rename: containers('Rename a container', async () => (await import('./container/lifecycle.ts')).renameCommand),
  update: containers(
    'Change the limits of containers',
    async () => (await import('./container/lifecycle.ts')).updateCommand,
  ),
  attach: containers('Join a running container', async () => (await import('./container/start.ts')).attachCommand),
  cp: containers('Copy files to and from containers', async () => (await import('./container/copy.ts')).copyCommand),
  diff: containers('List what a container changed', async () => (await import('./container/show.ts')).diffCommand),
  export: containers(
    "Write a container's files as an archive",
    async () => (await import('./container/copy.ts')).exportCommand,
  ),
  commit: containers('Make an image of a container', async () => (await import('./container/copy.ts')).commitCommand),
  port: containers('Show published ports', async () => (await import('./container/show.ts')).portCommand),
  top: containers('List the processes of a container', async () => (await import('./container/show.ts')).topCommand),
  stats: containers('Show what containers use', async () => (await import('./container/stats.ts')).statsCommand),
  container: containers(
    'All verbs for containers, and prune',
    async () => (await import('./container/index.ts')).containerCommand,
  ),

  build: images('Build an image', async () => (await import('./image/build.ts')).buildCommand),
  pull: images('Get images from a registry', async () => (await import('./image/pull.ts')).pullCommand),
  push: images('Send images to their registries', async () => (await import('./image/ship.ts')).pushCommand),
  images: images('List images', async () => (await import('./image/list.ts')).listCommand),
  tag: images('Give an image one more name', async () => (await import('./image/ship.ts')).tagCommand),
  rmi: images('Remove images', async () => (await import('./image/ship.ts')).removeCommand),
  history: images('Show how an image was made', async () => (await import('./image/list.ts')).historyCommand),
  save: images('Write images as an archive', async () => (await import('./image/ship.ts')).saveCommand),
  load: images('Read images from an archive', async () => (await import('./image/ship.ts')).loadCommand),
  import: images('Make an image of an archive of files', async () => (await import('./image/ship.ts')).importCommand),
  search: images('Look for images in a registry', async () => (await import('./image/list.ts')).searchCommand),
  login: images('Log in to a registry', async () => (await import('./image/ship.ts')).loginCommand),
  logout: images('Forget a login', async () => (await import('./image/ship.ts')).logoutCommand),
  image: images('All verbs for images, and prune', async () => (await import('./image/index.ts')).imageCommand),

  volume: host('Manage volumes', async () => (await import('./volume.ts')).volumeCommand),
  system: host('Show and free disk space', async () => (await import('./system.ts')).systemCommand),
  inspect: host('Show anything whole', async () => (await import('./inspect-any.ts')).inspectAnyCommand),
  info: host('Show a host and its settings', async () => (await import('./system.ts')).infoCommand),
  version: host('Show versions', async () => (await import('./version.ts')).versionCommand),

  completion: {
    summary: 'Print the completion script of a shell',
    group: 'Others:',
    load: async () => (await import('./completion.ts')).completionCommand,
  },
};

/** Finds a top-level command by name or alias. */
export function findVerb(name: string): Verb | undefined {
  return verbs[name === 'swarm' ? 'cluster' : name];
}

/** What Docker has under another name: a user of its is led there. */
export const namesAtDocker: Readonly<Record<string, string>> = {
  compose: 'stack',
  buildx: 'build',
  builder: 'system',
};

/** The command of a verb, with the flag of all that speak to one host. */
export async function commandOf({ load, onHost }: Verb, context: Context): Promise<Command> {
  const command = (await load())(context);
  if (onHost) addNodeOption(command);
  return command;
}

function addNodeOption(command: Command): void {
  if (command.commands.length === 0) command.option('--node <node>', 'the host to do it on; this one when absent');
  for (const child of command.commands) addNodeOption(child);
}
