// @ts-nocheck
// Original file: ingress-state.proto

import type { ProxySettingsInput as _tallship_v1_ProxySettingsInput, ProxySettings as _tallship_v1_ProxySettings } from '../../tallship/v1/ProxySettings.ts';
import type { IngressServiceInput as _tallship_v1_IngressServiceInput, IngressService as _tallship_v1_IngressService } from '../../tallship/v1/IngressService.ts';
import type { IngressServerInput as _tallship_v1_IngressServerInput, IngressServer as _tallship_v1_IngressServer } from '../../tallship/v1/IngressServer.ts';
import type { IngressCertificateInput as _tallship_v1_IngressCertificateInput, IngressCertificate as _tallship_v1_IngressCertificate } from '../../tallship/v1/IngressCertificate.ts';
import type { IngressChallengeInput as _tallship_v1_IngressChallengeInput, IngressChallenge as _tallship_v1_IngressChallenge } from '../../tallship/v1/IngressChallenge.ts';

/**
 * Everything that a proxy serves.
 */
export interface IngressConfigInput {
  'settings'?: (_tallship_v1_ProxySettingsInput);
  'services'?: (_tallship_v1_IngressServiceInput)[];
  'servers'?: (_tallship_v1_IngressServerInput)[];
  'certificates'?: (_tallship_v1_IngressCertificateInput)[];
  'challenges'?: (_tallship_v1_IngressChallengeInput)[];
}

/**
 * Everything that a proxy serves.
 */
export interface IngressConfig {
  'settings': (_tallship_v1_ProxySettings);
  'services': (_tallship_v1_IngressService)[];
  'servers': (_tallship_v1_IngressServer)[];
  'certificates': (_tallship_v1_IngressCertificate)[];
  'challenges': (_tallship_v1_IngressChallenge)[];
}
