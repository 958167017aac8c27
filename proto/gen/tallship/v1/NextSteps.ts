// @ts-nocheck
// Original file: deployments.proto


export interface NextStepsInput {
  /**
   * One sentence for each step, best first.
   */
  'lines'?: (string)[];
}

export interface NextSteps {
  /**
   * One sentence for each step, best first.
   */
  'lines': (string)[];
}
