import type { RaftConfig } from './types.ts';

/** The configuration with every default filled in. */
export type Settings = Required<Omit<RaftConfig, 'log' | 'storage' | 'applied'>>;

/** Fills in the defaults of a Raft configuration. Throws a RangeError for invalid values, which are a programming error. */
export function resolveSettings(config: RaftConfig): Settings {
  const messageBytesMax = config.messageBytesMax ?? Infinity;
  const settings: Settings = {
    id: config.id,
    random: config.random,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    messageBytesMax,
    committedBytesMax: config.committedBytesMax ?? messageBytesMax,
    uncommittedBytesMax: config.uncommittedBytesMax ?? Infinity,
    inflightMessagesMax: config.inflightMessagesMax,
    inflightBytesMax: config.inflightBytesMax ?? Infinity,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    readOnly: config.readOnly ?? 'safe',
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    mayCampaign: config.mayCampaign ?? (() => true),
    hastyCandidates: config.hastyCandidates ?? false,
  };
  const problem = findProblem(settings);
  if (problem !== undefined) throw new RangeError(`raft config: ${problem}`);
  return settings;
}

function findProblem(settings: Settings): string | undefined {
  if (!Number.isSafeInteger(settings.id) || settings.id < 1) return `id ${settings.id} is not a positive integer`;
  if (!(settings.heartbeatTicks >= 1)) return `heartbeatTicks ${settings.heartbeatTicks} is below 1`;
  if (!(settings.electionTicks > settings.heartbeatTicks)) {
    return `electionTicks ${settings.electionTicks} must be above heartbeatTicks ${settings.heartbeatTicks}`;
  }
  if (!(settings.inflightMessagesMax >= 1)) return `inflightMessagesMax ${settings.inflightMessagesMax} is below 1`;
  if (!(settings.committedBytesMax >= 1)) return `committedBytesMax ${settings.committedBytesMax} is below 1`;
  if (settings.inflightBytesMax < settings.messageBytesMax && settings.messageBytesMax !== Infinity) {
    return `inflightBytesMax ${settings.inflightBytesMax} is below messageBytesMax ${settings.messageBytesMax}`;
  }
  if (settings.readOnly === 'leaseBased' && !settings.checkQuorum) return 'leaseBased reads need checkQuorum';
  return undefined;
}
