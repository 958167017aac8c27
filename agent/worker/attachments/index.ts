export { Attachments } from './attachments.ts';
