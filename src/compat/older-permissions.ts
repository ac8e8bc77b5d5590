/** The permission files of 0.2.0 stay usable. They lack the subjects of later features, which is no fault. */
import { apiSubjects } from '../wire/operations.ts';
import { hasNewerSubject } from './older-operations.ts';

/** The subject, with a wildcard for any ids in it, if it was added after 0.2.0. Otherwise null. */
export function addedSubjectOf(subject: string): string | null {
  const [root, fleet = '', kind, name] = subject.split('.');
  if (root !== 'conclave') return null;
  if (kind === 'output' || kind === 'backlog') return `${root}.${fleet}.${kind}.>`;
  return kind === 'api' && apiSubjects.some((each) => each === name && hasNewerSubject(each))
    ? subject
    : null;
}
