/** A leader of 0.10.0 does not list what a problem is about. Its texts have those names in backticks. */
import type { WorkProblem } from '../domain/base/work-problems.ts';

export function withNames(problem: WorkProblem): WorkProblem {
  if (problem.names !== undefined) return problem;
  const quoted = `${problem.text} ${problem.remedy}`.split('`').filter((_, index) => index % 2 === 1);
  return { ...problem, names: quoted.filter((name) => !name.includes(' ')) };
}
