/** What an error says about its request. `src/values/errors/classify.ts` has the signs of each class. */

/** An error with several classes has the one that comes first here. */
export const failureClasses = [
  'outcomeUnknown',
  'unavailable',
  'notReached',
  'other',
  'invalidRequest',
] as const;

export type FailureClass = (typeof failureClasses)[number];

/** From the class whose try is the most likely to have had its side effect. A try that did not arrive says nothing about an earlier one. */
const byRisk: readonly FailureClass[] = [
  'outcomeUnknown',
  'unavailable',
  'other',
  'notReached',
  'invalidRequest',
];

/** The worst class of a step's tries, once `latest` has failed too. */
export function worseOf(earlier: FailureClass | undefined, latest: FailureClass): FailureClass {
  return byRisk.find((each) => each === earlier || each === latest) ?? latest;
}

/** Whether a step with this worst class of its failed tries may have had its side effect. Without a class, no try has failed. */
export function mayHaveActed(worst: string | undefined): boolean {
  return worst !== undefined && worst !== 'notReached' && worst !== 'invalidRequest';
}
