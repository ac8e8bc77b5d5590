/** Step names without the numbers and ids that tell the rounds of a loop apart. */

/** `pay-17` and `pay-a3f9` are both `pay-#`. */
export function patternOf(name: string): string {
  return name.replaceAll(/[a-z\d]+/gi, (word, at: number) =>
    at > 0 && /\d/.test(word) ? '#' : word.replaceAll(/\d+/g, '#'),
  );
}

/** The name under which a step is counted. A UUID is replaced as a whole, because one of its groups may happen to have no digit. */
export function foldedName(name: string): string {
  if (!/\d/.test(name)) return name;
  return patternOf(name.replaceAll(/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi, '#'));
}

/** Whether a filter selects the step of this name. `pay-#` selects `pay-17`, and `pay-18` does not. */
export function selectsStep(filter: string, name: string): boolean {
  return name === filter || foldedName(name) === filter;
}
