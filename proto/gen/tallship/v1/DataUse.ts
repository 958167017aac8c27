// @ts-nocheck
// Original file: checkpoints.proto


/**
 * The data of a service, which a new image has reached from `first_revision` on. The image may be that of one of the service's clients.
 */
export interface DataUseInput {
  /**
   * Stands for the service's anonymous volumes, and for the sources that its replicas after the first get from a template.
   */
  'service'?: (string);
  'sources'?: (string)[];
  'firstRevision'?: (number);
}

/**
 * The data of a service, which a new image has reached from `first_revision` on. The image may be that of one of the service's clients.
 */
export interface DataUse {
  /**
   * Stands for the service's anonymous volumes, and for the sources that its replicas after the first get from a template.
   */
  'service': (string);
  'sources': (string)[];
  'firstRevision': (number);
}
