export { LegacySender } from '../legacy/legacy-sender.ts';
