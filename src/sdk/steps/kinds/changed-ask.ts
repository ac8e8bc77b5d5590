/**
 * What it means for a vote if a deployment has changed or renamed its `ask`. A decision belongs to the question that was put to the voters,
 * so the record has a digest of that. Records below format 5 have none, and are not checked.
 */
import { isRecord } from '../../../domain/base/fields.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { digestOfValue } from '../../../wire/encoding/digest.ts';
import type { Journal } from '../journal/journal.ts';
import { changed } from '../journal/names.ts';
import type { AskResult } from '../steps.ts';
import type { ProposalOptions } from '../../../domain/base/proposal.ts';
import type { Covers } from '../../../lib/covers.ts';

/** The part of an `ask`'s record that identifies its question. */
export interface AskRecord {
  readonly digest?: string | undefined;
}

/** For each attempt, the recorded questions that their `ask` no longer puts, with its name. */
const replacedQuestions = new WeakMap<Journal, Map<string, string>>();

// A new option must be left out of the digest while it is absent, or every recorded question would differ.
true satisfies Covers<ProposalOptions, 'panel' | 'distinct'>;

/** The digest of who decides about what. Undefined for an invalid proposal, which is refused only if its vote has yet to be opened. */
export function questionOf(input: () => Record<string, unknown>): string | undefined {
  try {
    const { type, data = null, people = [], teams, approvals, panel, needs, choices, distinct } = input();
    const sorted = (names: unknown): string[] => [names].flat().map(String).sort();
    const seats =
      panel === undefined
        ? {}
        : {
            panel: sorted(panel),
            needs,
            choices: choices === undefined ? undefined : sorted(choices),
            ...(distinct === true && { distinct }),
          };
    const members = teams === undefined ? {} : { teams: sorted(teams) };
    // Stored digests include the key `voters`.
    return digestOfValue({ type, data, people: sorted(people), voters: [], approvals, ...members, ...seats });
  } catch {
    return undefined;
  }
}

export function questionIn(saved: SavedValue | undefined): string | undefined {
  return saved?.kind === 'ask' && isRecord(saved.value) ? (saved.value as AskRecord).digest : undefined;
}

/** Call when the handler begins an `ask`. A deployment may mean new voters only for new votes, so the strict rule refuses only another type or other data. */
export function checkRecordedQuestion(journal: Journal, name: string, question: string | undefined): void {
  const recorded = questionIn(journal.records.get(name));
  if (recorded === undefined || recorded === question) return;
  const replaced = getOrMake(replacedQuestions, journal, () => new Map<string, string>());
  if (replaced.size === 0)
    journal.attempt.warn(
      `the vote of ask ${name} was opened with another type, other data or other voters than the handler now gives it; guard such a change with startVersion`,
      { isAboutReplay: true },
    );
  replaced.set(recorded, name);
}

/** Call before opening a vote. If its question was put under a name that now has another, that name has got a decision of other voters. */
export function refusalOfMovedVote(
  journal: Journal,
  name: string,
  question: string | undefined,
): Error | null {
  const earlier = question === undefined ? undefined : replacedQuestions.get(journal)?.get(question);
  return earlier === undefined
    ? null
    : changed(
        `ask ${name} would repeat the vote of ${earlier}, whose decision now counts for another proposal`,
        { kind: 'ask', name: earlier },
        { kind: 'ask', name },
      );
}

/** Call when an added `ask` is decided. If it is a renamed one, it must not reverse what its voters decided under the old name. */
export function refusalOfReversedVote(
  { records, names, mailbox }: Journal,
  name: string,
  question: string | undefined,
  { approved: isApproved, choice }: Pick<AskResult, 'approved' | 'choice'>,
): Error | null {
  if (question === undefined) return null;
  for (const earlier of records.namesIn(null) ?? []) {
    const saved = records.get(earlier);
    if (saved === undefined || questionIn(saved) !== question || names.usesOf(earlier) > 0) continue;
    const { status, choice: chosen = choice } =
      mailbox.votes.get(earlier) ?? (saved.value as Partial<AskResult>);
    if (status === (isApproved ? 'rejected' : 'approved') || chosen !== choice)
      return changed(
        `the new ask ${name} reverses the decision of ${earlier}, which has ${status} the same proposal`,
        { kind: 'ask', name: earlier },
        { kind: 'ask', name },
      );
  }
  return null;
}
