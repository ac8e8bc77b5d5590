/** What can be done from a row: run again from its step, and see the fleet at its moment. */
import { useActing, type Writer } from '../../parts/acting.ts';
import { read } from '../../api/request.ts';
import type { Page } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { go } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { isRepairable } from './repairs.tsx';
import type { RunRow } from './rows.ts';
import { retryTask } from './retrying.tsx';
import { shortTitleOf } from '../tasks/task-link.ts';
import { failedStep } from '../../../domain/workflows/retry-consequences.ts';

interface Props {
  readonly row: RunRow;
  /** Icons only, for the row itself. */
  readonly isBrief?: boolean;
  readonly retryText?: string;
  /** Its retry is the one that the page recommends. */
  readonly isLeading?: boolean;
}

export function RowActions({
  row,
  isBrief = false,
  isLeading = false,
  retryText = 'Retry from this step',
}: Props) {
  const { isBusy, problem, act } = useActing();
  const button = (glyph: Glyph, text: string, what: Parameters<typeof act>[0], why: string | null = null) => (
    <button
      type="button"
      class={isBrief ? 'button plain' : isLeading && glyph === 'again' ? 'button main' : 'button'}
      // The panel has the same buttons for the keyboard.
      tabIndex={isBrief ? -1 : 0}
      aria-label={isBrief ? `${text}: ${row.label}` : undefined}
      data-acts
      aria-disabled={isBusy || why !== null}
      title={why ?? (isBrief ? text : undefined)}
      onClick={() => {
        if (why === null) act(what);
      }}
    >
      <Icon of={glyph} />
      {!isBrief && text}
    </button>
  );
  if (row.subject.kind === 'more') return null;
  const from = rerunStep(row);
  return (
    <div class={isBrief ? 'acts' : 'restarts'}>
      {problem !== null && (
        <span class="bad" role="alert" title={problem}>
          {isBrief ? <Icon of="attention" label={problem} /> : problem}
        </span>
      )}
      {from !== null && button('again', retryText, (change) => rerun(change, row, from), whyNot.value)}
      {button('past', 'The fleet at that moment', () => showFleet(row))}
    </div>
  );
}

/** Null unless the leader would accept the row as the step to retry from. */
export function rerunStep({ run: { task }, subject }: RunRow): string | null {
  if (subject.kind !== 'step' || subject.attempt !== undefined || !isRepairable(task)) return null;
  return task.waiting?.undoing === undefined ? subject.step.name : null;
}

function rerun(change: Writer, { run: { task, workflow }, label }: RunRow, from: string): Promise<void> {
  const isUnsaved =
    failedStep(task) === from && !workflow.saved.some(({ name, kind }) => name === from && kind !== 'try');
  const detail = isUnsaved
    ? `${label} runs again with a new idempotency key, so it repeats any effect that a failed try has had. A plain retry keeps the key.`
    : `${label} and every step that ended after it run again, with new keys. Their children are cancelled and submitted again, and their messages are read again.`;
  return retryTask(change, task, {
    request: { from },
    name: `Retry ${shortTitleOf(task)} from ${label}`,
    detail,
  });
}

/** The moment of a failure is its end, and that of anything else its start. */
async function showFleet({ state, from, to }: RunRow): Promise<void> {
  const time = new Date(Math.ceil(state === 'failed' ? (to ?? from) : from)).toISOString();
  const { as_of: then } = await read<Pick<Page<unknown>, 'as_of'>>('election', { time });
  go({ view: 'overview', id: null, filter: {}, at: then.sequence });
}
