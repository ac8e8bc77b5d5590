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
