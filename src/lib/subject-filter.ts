/** NATS subjects with the wildcards `*` and `>`. */

export function isSubjectFilter(text: unknown): text is string {
  return typeof text === 'string' && /^[^\s.]+(\.[^\s.]+)*$/.test(text) && !/(^|\.)>\./.test(text);
}

/** Whether `filter` matches `subject` or, if that has wildcards too, all that it matches. */
export function coversSubject(filter: string, subject: string): boolean {
  const [wanted, tokens] = [filter.split('.'), subject.split('.')];
  const hasLength = wanted.at(-1) === '>' ? tokens.length >= wanted.length : tokens.length === wanted.length;
  return (
    hasLength &&
    wanted.every((each, i) => each === '>' || each === tokens[i] || (each === '*' && tokens[i] !== '>'))
  );
}

/** Whether some subject matches both filters. */
export function filtersOverlap(a: string, b: string): boolean {
  const [left, right] = [a.split('.'), b.split('.')];
  for (const [i, token] of left.entries()) {
    const other = right[i];
    if (other === undefined) return false;
    if (token === '>' || other === '>') return true;
    if (token !== other && token !== '*' && other !== '*') return false;
  }
  return left.length === right.length;
}

/** The narrowest filter that covers both. */
export function commonFilter(a: string, b: string): string {
  const [left, right] = [a.split('.'), b.split('.')];
  const tokens = left.slice(0, right.length).map((token, i) => (token === right[i] ? token : '*'));
  const isOpen = left.length !== right.length || left.at(-1) === '>' || right.at(-1) === '>';
  return (isOpen ? tokens.with(-1, '>') : tokens).join('.');
}

/** The server refuses a filter that another one includes. */
export function withoutCovered(subjects: readonly string[] = []): string[] {
  return [...new Set(subjects)].filter(
    (each) => !subjects.some((other) => other !== each && coversSubject(other, each)),
  );
}
