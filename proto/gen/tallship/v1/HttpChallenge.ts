// @ts-nocheck
// Original file: certificates.proto


export interface HttpChallengeInput {
  'token'?: (string);
  'response'?: (string);
}

export interface HttpChallenge {
  'token': (string);
  'response': (string);
}
