// @ts-nocheck
// Original file: proxy-status.proto

import type { BadAnswerInput as _tallship_v1_BadAnswerInput, BadAnswer as _tallship_v1_BadAnswer } from '../../tallship/v1/BadAnswer.ts';

/**
 * Where the proxy's probes have ended, after the redirects that stay on a route. A release is compared with its predecessor by these.
 */
export interface ProbeAnswersInput {
  /**
   * The routes on which some task answers with a page, or with a redirect that leaves the route. Each is `HOST[/PATH]`.
   */
  'goodRoutes'?: (string)[];
  'bad'?: (_tallship_v1_BadAnswerInput)[];
}

/**
 * Where the proxy's probes have ended, after the redirects that stay on a route. A release is compared with its predecessor by these.
 */
export interface ProbeAnswers {
  /**
   * The routes on which some task answers with a page, or with a redirect that leaves the route. Each is `HOST[/PATH]`.
   */
  'goodRoutes': (string)[];
  'bad': (_tallship_v1_BadAnswer)[];
}
