// @ts-nocheck
// Original file: ingress-state.proto


/**
 * The answer to GET /.well-known/acme-challenge/TOKEN.
 */
export interface IngressChallengeInput {
  'token'?: (string);
  'response'?: (string);
}

/**
 * The answer to GET /.well-known/acme-challenge/TOKEN.
 */
export interface IngressChallenge {
  'token': (string);
  'response': (string);
}
