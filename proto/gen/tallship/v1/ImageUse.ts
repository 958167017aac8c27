// @ts-nocheck
// Original file: checkpoints.proto


/**
 * An image that a service has had, and all the data that it has reached meanwhile: its own, and that of the services that it has used.
 */
export interface ImageUseInput {
  'service'?: (string);
  /**
   * The revision that gave the service this image.
   */
  'firstRevision'?: (number);
  'sources'?: (string)[];
  /**
   * The services with that data. They stand for their anonymous volumes, and for the sources that later replicas get from a template.
   */
  'holders'?: (string)[];
}

/**
 * An image that a service has had, and all the data that it has reached meanwhile: its own, and that of the services that it has used.
 */
export interface ImageUse {
  'service': (string);
  /**
   * The revision that gave the service this image.
   */
  'firstRevision': (number);
  'sources': (string)[];
  /**
   * The services with that data. They stand for their anonymous volumes, and for the sources that later replicas get from a template.
   */
  'holders': (string)[];
}
