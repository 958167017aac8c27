// @ts-nocheck
// Original file: backups.proto


export interface S3TargetInput {
  /**
   * `https://HOST[:PORT]/BUCKET[/PREFIX]`, or the same with `http`.
   */
  'url'?: (string);
  'region'?: (string);
  'accessKeyId'?: (string);
  'secretAccessKey'?: (string);
  /**
   * PEM, for a server whose certificate no public CA has signed.
   */
  'caCertificate'?: (string);
}

export interface S3Target {
  /**
   * `https://HOST[:PORT]/BUCKET[/PREFIX]`, or the same with `http`.
   */
  'url': (string);
  'region': (string);
  'accessKeyId': (string);
  'secretAccessKey': (string);
  /**
   * PEM, for a server whose certificate no public CA has signed.
   */
  'caCertificate': (string);
}
