// @ts-nocheck
// Original file: ca.proto


/**
 * What a credential is limited to. In stacks and domains, `*` stands for any text.
 */
export interface CredentialScopeInput {
  'stacks'?: (string)[];
  /**
   * The domains that its stacks may serve.
   */
  'domains'?: (string)[];
  /**
   * What its stacks may use although it is not theirs, each as `KIND:NAME`.
   */
  'grants'?: (string)[];
}

/**
 * What a credential is limited to. In stacks and domains, `*` stands for any text.
 */
export interface CredentialScope {
  'stacks': (string)[];
  /**
   * The domains that its stacks may serve.
   */
  'domains': (string)[];
  /**
   * What its stacks may use although it is not theirs, each as `KIND:NAME`.
   */
  'grants': (string)[];
}
