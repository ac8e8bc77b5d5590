/** Names an attempt's running steps for people: "fetch, parse and 3 more". */
export function runningStepsText({
  names,
  total,
}: {
  readonly names: readonly string[];
  readonly total: number;
}): string {
  return total > names.length ? `${names.join(', ')} and ${total - names.length} more` : names.join(', ');
}
