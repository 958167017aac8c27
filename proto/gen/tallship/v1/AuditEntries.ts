// @ts-nocheck
// Original file: audit.proto

import type { AuditEntryInput as _tallship_v1_AuditEntryInput, AuditEntry as _tallship_v1_AuditEntry } from '../../tallship/v1/AuditEntry.ts';

export interface AuditEntriesInput {
  'entries'?: (_tallship_v1_AuditEntryInput)[];
}

export interface AuditEntries {
  'entries': (_tallship_v1_AuditEntry)[];
}
