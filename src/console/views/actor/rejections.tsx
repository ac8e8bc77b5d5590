/** The errors with which actors have rejected calls: those of one actor on its page, and those of a type on the type's. */
import type { FailureGroup, Failures, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock } from '../../parts/wording.ts';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { rejectedText } from '../failures/group-panel.tsx';

/** Groups of failed tasks share the answer. */
const GROUPS_MAX = 50;

export type Rejections = FailureGroup & { readonly rejected: NonNullable<FailureGroup['rejected']> };

/** Those that nobody awaited come first. A null `filter` asks nothing. */
export function useRejections(filter: Readonly<Record<string, string>> | null) {
  const query = { ...filter, limit: GROUPS_MAX };
  const { data, problem } = useFetched<Failures>(filter && 'failures', query, { pauseMs: SLOW_PAUSE_MS });
  const groups = data?.groups.filter((group): group is Rejections => group.rejected !== undefined) ?? [];
  return { groups, problem, unlisted: data?.rejected?.unlisted ?? 0 };
}

export function RejectedCalls({ task: { task_type: type, name } }: { readonly task: Task }) {
  const filter = name === undefined ? null : { type, name };
  const { groups, problem } = useRejections(filter);
  if (filter === null || (groups.length === 0 && problem === null)) return null;
  const now = shownAt.value;
  return (
    <section class="region" aria-label="Rejected calls">
      <header>
        <h2>Rejected calls</h2>
        <span>{problem ?? 'by error, in the last 7 days'}</span>
      </header>
      <ol class="calls">
        {groups.map(({ cause, count, rejected, root_cause: root, first_at: firstAt, last_at: lastAt }) => (
          <li key={cause}>
            <Icon of="failed" tone={rejected.unawaited === 0 ? 'dim' : 'bad'} />
            <span>
              <b>{rejected.method}</b>{' '}
              <a class="accent" href={hrefOf({ view: 'failures', id: cause, filter })}>
                {root.message === '' ? 'no message' : root.message}
              </a>
              <small class="dim">
                {rejectedText(count, rejected.unawaited)};{' '}
                {count === 1
                  ? `at ${clock(lastAt, now)}`
                  : `since ${clock(firstAt, now)}, last ${clock(lastAt, now)}`}
              </small>
            </span>
          </li>
        ))}
      </ol>
    </section>
  );
}
